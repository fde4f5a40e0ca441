package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"e2e/process/cluster"
	"e2e/released"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
)

func (w *writer) ctl(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, filepath.Join(w.c.Opts.Bin, "tikv-ctl"), append(args, "--pd", w.c.PDAddrs())...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}

// compareReplicas leaves a request for checksums in each Raft log.
func (w *writer) compareReplicas(ctx context.Context) error {
	if w.format < 8 {
		return nil
	}
	return w.ctl(ctx, "check")
}

// failRestore leaves a partial restore unfinished, and so a region behind a fence.
func (w *writer) failRestore(ctx context.Context) error {
	if w.Restoring = w.format >= 8 && w.API == kvrpcpb.APIVersion_V1TTL; !w.Restoring {
		return nil
	}
	allowed, forbidden := w.c.Opts.Dir+"/allowed", w.c.Opts.Dir+"/forbidden"
	err := errors.Join(w.ctl(ctx, "raw", "put", released.FencedKey, "1"),
		w.ctl(ctx, "backup", "create", allowed, "--only=raw", "--rate-limit=0"),
		w.ctl(ctx, "raw", "delete", released.FencedKey), os.Rename(allowed, forbidden))
	if err == nil && w.ctl(ctx, "restore", forbidden, "--prefix", released.FencedKey) == nil {
		return errors.New("the stores have read a location that they do not allow")
	}
	return err
}

// holdFormat leaves PD with a hold on the cluster format.  The servers record the format by themselves.
func (w *writer) holdFormat(context.Context) error {
	if w.format < 8 {
		return nil
	}
	w.PD.Running["/pd/api/v1/cluster/format"] = fmt.Appendf(nil, `{"format":%d,"held":true}`, w.format)
	return w.c.Admin("POST", "/pd/api/v1/cluster/format/hold", "", nil)
}

// addTenants leaves grants in PD and in the stores, a keyspace with a resource group, one that awaits deletion,
// and a purged one.
func (w *writer) addTenants(ctx context.Context) error {
	if w.format < 8 || w.API != kvrpcpb.APIVersion_V2 {
		return nil
	}
	for _, command := range []string{
		"keyspace create shop", "keyspace create retired", "keyspace create purged",
		"keyspace delete retired --grace 80000h --yes", "keyspace delete purged --grace 0s --yes",
		"access grant ops --role admin", "access grant shop --keyspace shop --etcd-prefix /shop/ --rate 500 --quota 1GiB",
	} {
		if err := w.ctl(ctx, strings.Fields(command)...); err != nil {
			return err
		}
	}
	w.expect(api+"access", `{"mode":"off","grants":[{"name":"ops","grant":{"role":"admin"}},
		{"name":"shop","grant":{"keyspaces":["shop"],"etcd_prefixes":["/shop/"],"rate":500,"quota_bytes":%d}}]}`, 1<<30)
	w.expect("/pd/api/v2/keyspaces/retired", `{"name":"retired"}`)
	const groups, group = "/resource-manager/api/v1/config/group", `{"name":"reports","mode":1,"r_u_settings":{"r_u":{"settings":{"fill_rate":70}}}}`
	if err := w.c.Admin("POST", groups+"?keyspace_name=shop", group, nil); err != nil {
		return err
	}
	w.expect(groups+"/reports?keyspace_name=shop", group)
	return cluster.Poll(ctx, "the purge", func() error {
		var list struct {
			Purged []int `json:"purged_ids"`
		}
		if err := w.c.Admin("GET", "/pd/api/v2/keyspaces", "", &list); err != nil || len(list.Purged) == 0 {
			return errors.Join(err, errors.New("no keyspace is purged"))
		}
		w.expect("/pd/api/v2/keyspaces", `{"purged_ids":[%d]}`, list.Purged[0])
		return nil
	})
}
