// Command geo runs a cluster in three zones with delays between them, and measures it through
// client-go.  See README.md.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/pingcap/log"
)

var (
	bin     = flag.String("bin", "build/release/bin", "folder of pd-server and tikv-server")
	rtt     = flag.Duration("rtt", 30*time.Millisecond, "round trip between zones")
	slowRTT = flag.Duration("slow-rtt", 150*time.Millisecond, "round trip while elections are counted")
	jitter  = flag.Duration("jitter", 50*time.Millisecond, "the most that is added to -slow-rtt")
	slowFor = flag.Duration("slow-for", 10*time.Minute, "how long elections are counted")
	keep    = flag.Bool("keep", false, "keep the servers' data and logs")
)

// The program starts copies of itself, and tells them what to do through these variables.
const roleVariable, dirVariable = "TIKV_GEO_ROLE", "TIKV_GEO_DIR"

// The main thread starts the children, which die with it, and must stay in its namespace.
func init() { runtime.LockOSThread() }

func main() {
	flag.Parse()
	logger, props, _ := log.InitLogger(&log.Config{Level: "fatal"})
	log.ReplaceGlobals(logger, props)
	switch os.Getenv(roleVariable) {
	case "controller":
		check(runPhases(startWorld(os.Getenv(dirVariable))))
	case "latency":
		measureLatencies(flag.Arg(0))
	case "impatient-write":
		shortenTimeouts()
		writeUntilStopped()
	case "write":
		writeUntilStopped()
	default:
		check(launchController())
	}
}

// check ends the process on an error; its children die with it.
func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "geo:", err)
		os.Exit(1)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func child(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// launchController runs the test in a new network namespace, and cleans up however that ends.
func launchController() error {
	if flag.NArg() > 0 || min(*rtt, *slowRTT, *jitter, *slowFor) < 0 {
		return errors.New("expected only flags, and no negative duration; see -help")
	}
	for _, program := range []string{*bin + "/pd-server", *bin + "/tikv-server", "ip", "nsenter"} {
		must(exec.LookPath(program))
	}
	dir := must(os.MkdirTemp("", "tikv-geo-"))
	if *keep {
		fmt.Println("data and logs:", dir)
	} else {
		// Dying servers may still create files.
		defer await("the removal of "+dir, func() error { return os.RemoveAll(dir) })
	}
	cmd := child(must(os.Executable()), os.Args[1:]...)
	cmd.Stdout = os.Stdout
	// No proxy of the host can be reached from there.
	cmd.Env = append(os.Environ(), roleVariable+"=controller", dirVariable+"="+dir, "NO_PROXY=*", "no_proxy=*")
	cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWNET
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt, syscall.SIGTERM)
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("cannot create a network namespace, which needs root: %w", err)
	}
	go func() { _ = cmd.Process.Signal(<-interrupted) }()
	fmt.Println("starting three PD members and six stores, with the leaders in zone a")
	return cmd.Wait()
}

func runPhases(w *world) error {
	w.setRoundTrip(*rtt, 0)
	printLatencies(w)
	cut, heal := func() { w.isolate(zoneA, true) }, func() { w.isolate(zoneA, false) }
	err := errors.Join(countElections(w),
		loseZone(w, "killed", "write", func() { w.kill(zoneA) }, func() { w.restart(zoneA) }),
		loseZone(w, "cut off", "write", cut, heal),
		loseZone(w, "cut off from a client with short timeouts", "impatient-write", cut, heal))
	for _, zone := range zones {
		w.kill(zone)
	}
	return err
}

func printLatencies(w *world) {
	const row = "%-6v %-16v %-16v %-16v %v\n"
	fmt.Printf("\nlatency in ms (median / p99 of %d), with %s between zones\n", samples, *rtt)
	fmt.Printf(row, "zone", "TCP round trip", "1PC write", "follower read", "stale read")
	for _, zone := range zones {
		var r latencyResult
		_, finish := w.startClient(zone, "latency")
		finish(&r)
		fmt.Printf(row, zone, r.RoundTrip, r.Write, r.FollowerRead, r.StaleRead)
	}
}

func countElections(w *world) error {
	fmt.Printf("\n%s to %s between zones, for %s\n", *slowRTT, *slowRTT+*jitter, *slowFor)
	regionsBefore, pdBefore := w.terms()
	w.setRoundTrip(*slowRTT, *jitter)
	err := printWrites(w.whileWriting("write", func() { time.Sleep(*slowFor) }))
	w.setRoundTrip(*rtt, 0)
	regions, pd := w.terms()
	fmt.Printf("  elections: %d in %d regions, %d in PD\n", regions-regionsBefore, regionCount, pd-pdBefore)
	if regions != regionsBefore || pd != pdBefore {
		return errors.Join(err, errors.New("there were elections without a failure"))
	}
	return err
}

func loseZone(w *world, how, role string, lose, restore func()) error {
	movePDLeaderHome()
	fmt.Printf("\nzone a is %s, with all leaders and PD's leader\n", how)
	err := printWrites(w.whileWriting(role, lose))
	restore()
	begin := time.Now()
	await("the leaders to return", func() error { return w.checkPlacement(regionCount) })
	fmt.Printf("  all leaders are back %.1f s after the zone\n", time.Since(begin).Seconds())
	return err
}

func printWrites(r writeResult) error {
	fmt.Printf("  writes from zone b: %d acknowledged, %d of them lost, %d failed; longest gap %.1f s\n",
		r.Acknowledged, r.Lost, r.Failed, r.LongestGap.Seconds())
	if r.Lost > 0 {
		return errors.New("acknowledged writes were lost")
	}
	return nil
}
