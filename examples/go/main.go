// Command transfer moves 10 from alice to bob in one transaction, and prints their balances.
package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"time"

	"github.com/pingcap/log"
	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/txnkv"
	"go.uber.org/zap/zapcore"
)

const maxAttempts = 20

// add adds amount to an account, and returns the new balance. A new account holds 100.
func add(ctx context.Context, txn *txnkv.KVTxn, account string, amount int) (int, error) {
	balance := 100
	entry, err := txn.Get(ctx, []byte(account))
	if err == nil {
		balance, err = strconv.Atoi(string(entry.Value))
	}
	if err != nil && !tikverr.IsErrNotFound(err) {
		return 0, err
	}
	balance += amount
	return balance, txn.Set([]byte(account), []byte(strconv.Itoa(balance)))
}

func transfer(ctx context.Context, client *txnkv.Client) (alice, bob int, err error) {
	txn, err := client.Begin()
	if err != nil {
		return 0, 0, err
	}
	defer txn.Rollback() // Has no effect after Commit.
	if alice, err = add(ctx, txn, "alice", -10); err != nil {
		return 0, 0, err
	}
	if bob, err = add(ctx, txn, "bob", 10); err != nil {
		return 0, 0, err
	}
	return alice, bob, txn.Commit(ctx)
}

func run(ctx context.Context, pd string) error {
	client, err := txnkv.NewClient([]string{pd})
	if err != nil {
		return err
	}
	defer client.Close()
	for attempt := 1; ; attempt++ {
		alice, bob, err := transfer(ctx, client)
		if err == nil {
			fmt.Printf("alice=%d bob=%d\n", alice, bob)
			return nil
		}
		if !tikverr.IsErrWriteConflict(err) || attempt == maxAttempts {
			return err
		}
		fmt.Fprintln(os.Stderr, "conflict, retrying")
		time.Sleep(rand.N(100 * time.Millisecond))
	}
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: transfer PD_ADDRESS")
		os.Exit(2)
	}
	log.SetLevel(zapcore.FatalLevel) // The client logs to standard output.
	if err := run(context.Background(), os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
