package main

import (
	"context"
	"errors"
	"fmt"

	"e2e/released"

	"github.com/pingcap/kvproto/pkg/import_sstpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// ingestTable imports a value that is long enough to travel as a table file in the Raft log.
func (w *writer) ingestTable(ctx context.Context) error {
	if w.format < 7 || w.API != kvrpcpb.APIVersion_V1 {
		return nil
	}
	key := released.TxnPrefix + "imported"
	pd := w.txn.KV.GetPDClient()
	ts, tsErr := w.txn.KV.GetTimestamp(ctx)
	region, err := pd.GetRegion(ctx, []byte(key))
	if err := errors.Join(tsErr, err); err != nil {
		return err
	}
	store, err := pd.GetStore(ctx, region.Leader.StoreId)
	if err != nil {
		return err
	}
	conn, err := grpc.NewClient(store.Address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	client := import_sstpb.NewImportSSTClient(conn)
	stream, err := client.Write(ctx)
	if err != nil {
		return err
	}
	value := text(key, "import", 300<<10)
	meta := &import_sstpb.SSTMeta{Uuid: make([]byte, 16), RegionId: region.Meta.Id, RegionEpoch: region.Meta.RegionEpoch}
	batch := &import_sstpb.WriteBatch{CommitTs: ts, Pairs: []*import_sstpb.Pair{{Key: []byte(key), Value: []byte(*value)}}}
	sendErr := errors.Join(stream.Send(&import_sstpb.WriteRequest{Chunk: &import_sstpb.WriteRequest_Meta{Meta: meta}}),
		stream.Send(&import_sstpb.WriteRequest{Chunk: &import_sstpb.WriteRequest_Batch{Batch: batch}}))
	staged, err := stream.CloseAndRecv()
	if err := errors.Join(sendErr, err); err != nil {
		return err
	}
	at := &kvrpcpb.Context{RegionId: meta.RegionId, RegionEpoch: meta.RegionEpoch, Peer: region.Leader}
	answer, err := client.MultiIngest(ctx, &import_sstpb.MultiIngestRequest{Context: at, Ssts: staged.Metas})
	ingested := 0.0
	for _, p := range w.c.Stores[:2] {
		count, _ := w.c.Metric(p, `tikv_raftstore_admin_cmd_total{type="ingest_sst",status="success"}`)
		ingested += count
	}
	if ingested == 0 {
		return fmt.Errorf("no table was ingested: %v, %v", answer, err)
	}
	w.Txn.Versions = append(w.Txn.Versions, released.Version{Key: key, Value: value, CommitTS: ts})
	return err
}
