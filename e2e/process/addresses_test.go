package process

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"e2e/process/cluster"
)

// TestAddressesIPv6 runs servers that listen on [::] and know each other as [::1].
func TestAddressesIPv6(t *testing.T) {
	probe, err := net.Listen("tcp6", "[::1]:0")
	if err != nil {
		t.Skipf("this machine has no IPv6: %v", err)
	}
	probe.Close()
	base := freePorts(t, 8)
	at := func(host string, n int) string { return net.JoinHostPort(host, fmt.Sprint(base+n)) }
	run := func(program string, args ...string) {
		dir := t.TempDir()
		p := cluster.Command(program, dir, filepath.Join(*bin, program), append(args, "--data-dir="+dir+"/data")...)
		succeed(t, p.Start())
		t.Cleanup(func() {
			if p.Kill(); t.Failed() {
				t.Log(p.Tail())
			}
		})
	}
	for n := 0; n < 4; n += 2 {
		args := []string{fmt.Sprintf("--name=pd-%d", n),
			"--client-urls=http://" + at("::", n), "--advertise-client-urls=http://" + at("::1", n),
			"--peer-urls=http://" + at("::", n+1), "--advertise-peer-urls=http://" + at("::1", n+1)}
		if n > 0 {
			args = append(args, "--join=http://"+at("::1", 0))
		}
		run("pd-server", args...)
		await(t, "the member", func() bool { return cluster.Call("GET", at("::1", n), "/pd/api/v2/ready", "", nil) == nil })
	}
	for n := 4; n < 8; n += 2 {
		run("tikv-server", "--pd="+at("::1", 0), "--addr="+at("::", n), "--advertise-addr="+at("::1", n),
			"--status-addr="+at("::", n+1), "--advertise-status-addr="+at("::1", n+1))
	}
	// One of the members passes this on to the leader. The second replica needs a snapshot.
	for n := 0; n < 4; n += 2 {
		await(t, "two replicas", func() bool {
			var r cluster.Region
			return cluster.Call("GET", at("::1", n), "/pd/api/v1/region/key/x", "", &r) == nil &&
				len(r.Peers) == 2 && r.Peers[1].RoleName == "Voter" && len(r.PendingPeers) == 0
		})
	}
	for _, command := range []string{"raw put six 6", "raw get six", "cluster"} {
		if out, code := asked(t, append(strings.Fields(command), "--pd", at("::1", 2))...); code != 0 {
			t.Errorf("%s: exit code %d: %s", command, code, out)
		}
	}
	for n := range 8 {
		conn, err := net.Dial("tcp4", at("127.0.0.1", n))
		succeed(t, err)
		conn.Close()
	}
	succeed(t, cluster.Call("GET", at("127.0.0.1", 0), "/pd/api/v1/stores", "", nil))
	succeed(t, cluster.Call("GET", at("127.0.0.1", 5), "/status", "", nil))
}

// TestAddressesForPeersAndClients replicates to stores whose client address leads nowhere, then
// restarts stores and PD members with other advertised addresses.
func TestAddressesForPeersAndClients(t *testing.T) {
	c := start(t, 3, 1)
	ctx := testContext(t)
	c.Opts.Prepare = func(p *cluster.Process) {
		nowhere, err := cluster.FreeAddr()
		succeed(t, err)
		p.Addrs[0] = nowhere
		c.Opts.StoreConfig = fmt.Sprintf("server.advertise-peer-addr = %q", p.Direct())
	}
	for n := 2; n <= 3; n++ {
		_, err := c.AddStore(n)
		succeed(t, err)
	}
	succeed(t, c.WaitReady(ctx))

	byName := func(p *cluster.Process) string { return strings.Replace(p.Direct(), "127.0.0.1", "localhost", 1) }
	for _, p := range c.Stores[1:] {
		p.Kill()
		p.Addrs[0] = byName(p)
		p.DropFlags("--advertise-addr")
		p.DropFlags("--config")
		p.AddFlags("--advertise-addr="+p.Addrs[0], "--advertise-peer-addr="+p.Direct())
		succeed(t, c.StartStopped(ctx))
	}
	for _, p := range c.PDs {
		p.DropFlags("--advertise-client-urls")
		p.AddFlags("--advertise-client-urls=http://" + byName(p))
		restartTogether(t, p)
		await(t, "the new client URL", func() bool {
			m, err := getMembers(c)
			return err == nil && strings.Contains(fmt.Sprint(m), byName(p))
		})
	}
	succeed(t, c.TransferLeader(ctx, "moved", c.Stores[2]))
	mustServe(t, rawClient(t, c), "moved")
	id, err := c.StoreID(c.Stores[2])
	succeed(t, err)
	shown := pdAnswer[struct{ Store map[string]any }](t, c, "GET", fmt.Sprintf("v1/store/%d", id), "")
	if got := shown.Store["peer_address"]; got != c.Stores[2].Direct() {
		t.Errorf("peer_address is %v", got)
	}
	wants(t, refused(t, "tikv-server", "--config-check", "--advertise-peer-addr=[::]:1"), "advertise-peer-addr")
}
