// up starts a Kubernetes of three nodes on this machine and keeps it until it is told to end.
//
//	make k8s
//
// It says how to get inside.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"e2e/k8s/testbed"
)

func main() {
	var o testbed.Options
	flag.StringVar(&o.Programs, "programs", "", "folder that k8s/components/build prints")
	flag.StringVar(&o.Dir, "dir", "", "folder for data and logs, removed at the end; default: a temporary one")
	flag.IntVar(&o.Nodes, "nodes", 3, "number of nodes")
	images := flag.String("images", "", "pattern of the OCI archives that every node gets")
	flag.BoolVar(&o.NoZones, "no-zones", false, "give nodes no zone label")
	flag.StringVar(&o.Domain, "domain", "cluster.local", "the cluster's DNS domain")
	flag.StringVar((*string)(&o.IPFamily), "ip-family", string(testbed.IPv4), "ipv4, ipv6 or dual")
	flag.BoolVar(&o.PrivateRegistry, "private-registry", false, fmt.Sprintf("serve the images at %s to user %s with password %s",
		testbed.Registry, testbed.RegistryUser, testbed.RegistryPassword))
	flag.BoolVar(&o.AssignUIDs, "assign-uids", false, "assign user ids to pods and refuse fixed ones, as OpenShift does")
	flag.BoolVar(&o.NetworkPolicies, "network-policies", false, "enforce network policies for IPv4; needs K8S_TOOLS=kube-router")
	flag.StringVar(&o.ExternalDomain, "external-domain", "",
		"provide load balancers with host names under this domain; the cluster's own names then resolve only in pods")
	flag.Parse()
	if err := run(o, *images); err != nil {
		fmt.Fprintln(os.Stderr, "up:", err)
		os.Exit(1)
	}
}

func run(o testbed.Options, images string) (err error) {
	if o.Images, err = filepath.Glob(images); err != nil {
		return err
	}
	if o.Dir == "" {
		if o.Dir, err = os.MkdirTemp("", "k8s-"); err != nil {
			return err
		}
	} else if _, err := os.Stat(o.Dir); err == nil {
		return fmt.Errorf("%s is there: a cluster runs in it, or its logs were kept; remove it then", o.Dir)
	}
	stop, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	begin := time.Now()
	boot, cancelBoot := context.WithTimeout(stop, 10*time.Minute)
	defer cancelBoot()
	c, err := testbed.Start(boot, o)
	defer func() {
		if err = errors.Join(err, c.Stop()); err == nil {
			err = os.RemoveAll(o.Dir)
		} else {
			fmt.Fprintln(os.Stderr, "data and logs are in", o.Dir)
		}
	}()
	if err != nil {
		return err
	}
	fmt.Printf("%d nodes are ready after %s.\n", o.Nodes, time.Since(begin).Round(100*time.Millisecond))
	enter := filepath.Join(o.Dir, "enter")
	if err := os.WriteFile(enter, []byte(enterScript(c)), 0o755); err != nil {
		return err
	}
	fmt.Printf("Inside, kubectl, helm and the cluster's names work:\n  %s kubectl get nodes\n  %s bash\n"+
		"Ctrl-C ends the cluster.\n", enter, enter)
	<-stop.Done()
	return nil
}

// enterScript runs a command, or a shell, in the namespaces of this process.
func enterScript(c *testbed.Cluster) string {
	var env []string
	for _, setting := range c.Env() {
		env = append(env, "'"+setting+"'")
	}
	return fmt.Sprintf("#!/bin/sh\n# enter COMMAND...: runs it where the cluster can be reached.\n"+
		"exec nsenter --target %d --net --mount env %s sh -c 'cd \"$0\" && exec \"$@\"' \"$PWD\" \"$@\"\n",
		os.Getpid(), strings.Join(env, " "))
}
