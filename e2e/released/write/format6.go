package main

import (
	"context"

	"e2e/process/cluster"
	"e2e/released"
)

// startDRAutoSync makes the third store the DR site.
func (w *writer) startDRAutoSync(ctx context.Context) error {
	if w.format < 6 {
		return nil
	}
	const mode = `{"replication-mode":"dr-auto-sync","dr-auto-sync":{"label-key":"zone","primary":"zone-0","dr":"zone-2","wait-store-timeout":"5s"}}`
	const status, inSync = api + "replication_mode/status", `{"dr-auto-sync":{"state":"sync"}}`
	w.expect(api+"config/replication-mode", mode)
	w.expect(status, `{"dr-auto-sync":{"state":"async"}}`) // That store is about to be left behind.
	w.PD.Running[status] = []byte(inSync)
	if err := w.post("config/replication-mode", mode); err != nil {
		return err
	}
	return cluster.Poll(ctx, "the state sync", func() error { return released.CheckAnswer(w.c, status, []byte(inSync)) })
}
