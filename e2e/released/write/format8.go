package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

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
