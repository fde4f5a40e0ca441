// go-calls holds the dialogue that ../refusals_test.go describes, through client-go. It is a program of its own
// because the transactional client has one certificate per process.
//
//	TIKV_TLS=CA,CERT,KEY [TIKV_KEYSPACE=NAME] go-calls raw-calls|txn-calls PD_ADDRESS v1|v2
package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"strings"

	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/txnkv"
)

type client interface {
	call(ctx context.Context, verb string, keys [][]byte) (count int, err error)
}

func main() {
	files := strings.Split(os.Getenv("TIKV_TLS"), ",")
	if len(os.Args) != 4 || len(files) != 3 {
		log.Fatal("usage: TIKV_TLS=CA,CERT,KEY go-calls raw-calls|txn-calls PD_ADDRESS v1|v2")
	}
	dataset.SilenceClientLogs()
	api := kvrpcpb.APIVersion(kvrpcpb.APIVersion_value[strings.ToUpper(os.Args[3])])
	c, err := connect(os.Args[1], os.Args[2:3], api, config.NewSecurity(files[0], files[1], files[2], nil))
	if err != nil {
		log.Fatal(err)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		verb, keys, _ := strings.Cut(lines.Text(), " ")
		if count, err := c.call(context.Background(), verb, bytes.Fields([]byte(keys))); err != nil {
			fmt.Printf("error %q\n", err)
		} else {
			fmt.Println("ok", count)
		}
	}
}

func connect(test string, pd []string, api kvrpcpb.APIVersion, security config.Security) (client, error) {
	config.UpdateGlobal(func(c *config.Config) { c.Security = security })
	keyspace := os.Getenv("TIKV_KEYSPACE")
	if test == "raw-calls" {
		c, err := rawkv.NewClientWithOpts(context.Background(), pd,
			rawkv.WithSecurity(security), rawkv.WithAPIVersion(api), rawkv.WithKeyspace(keyspace))
		return rawClient{c}, err
	}
	c, err := txnkv.NewClient(pd, txnkv.WithAPIVersion(api), txnkv.WithKeyspace(keyspace))
	return txnClient{c}, err
}

type rawClient struct{ *rawkv.Client }

func (c rawClient) call(ctx context.Context, verb string, keys [][]byte) (int, error) {
	switch verb {
	case "get":
		value, err := c.Get(ctx, keys[0])
		return min(len(value), 1), err
	case "batch-get":
		values, err := c.BatchGet(ctx, keys)
		if err != nil || values[0] == nil {
			return 0, err
		}
		return 1, nil
	case "scan":
		found, _, err := c.Scan(ctx, keys[0], keys[1], 100)
		return len(found), err
	case "put":
		return 1, c.Put(ctx, keys[0], []byte("go"))
	}
	return 0, fmt.Errorf("unknown verb %s", verb)
}

type txnClient struct{ *txnkv.Client }

func (c txnClient) call(ctx context.Context, verb string, keys [][]byte) (count int, err error) {
	txn, err := c.Begin()
	if err != nil {
		return 0, err
	}
	switch verb {
	case "get":
		_, err := txn.Get(ctx, keys[0])
		return 1, err
	case "batch-get":
		found, err := txn.BatchGet(ctx, keys)
		return len(found), err
	case "scan":
		pairs, err := txn.Iter(keys[0], keys[1])
		for ; err == nil && pairs.Valid(); err = pairs.Next() {
			count++
		}
		return count, err
	case "put":
		if err := txn.Set(keys[0], []byte("go")); err != nil {
			return 0, err
		}
		return 1, txn.Commit(ctx)
	}
	return 0, fmt.Errorf("unknown verb %s", verb)
}
