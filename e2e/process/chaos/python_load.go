package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const bankAccounts = 8

// An account starts at 0, so all add up to that.
func accountKey(account int) string { return fmt.Sprintf("bank/%d", account) }

var pythonModes = []mode{
	{name: "Python threads 2PC"},
	{name: "Python threads", async: true},
	{name: "Python threads pessimistic", async: true, pessimistic: true},
	{name: "Python asyncio 2PC", asyncio: true},
	{name: "Python asyncio", asyncio: true, async: true},
	{name: "Python asyncio pessimistic", asyncio: true, async: true, pessimistic: true},
}

// pythonLoad has the Python package append to the lists of client-go, and share a bank with it.
type pythonLoad struct {
	lists   *listLoad
	python  *pythonClient
	cancel  context.CancelFunc
	workers sync.WaitGroup

	threadTransfers, asyncioTransfers, goTransfers atomic.Int64
}

func startPythonLoad(command string, lists *listLoad, seed int64) (*pythonLoad, error) {
	python, err := startPythonClient(command, lists.pdAddrs)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	l := &pythonLoad{lists: lists, python: python, cancel: cancel}
	for i, step := range []func(*rand.Rand) error{l.appendToLists, l.appendToLists, l.appendToLists, l.appendToLists,
		l.transfer, l.transfer, l.transferInGo} {
		random := rand.New(rand.NewSource(seed - int64(i)))
		l.workers.Go(func() {
			for ; ctx.Err() == nil; rest(random, lists.think) {
				if err := step(random); err != nil {
					lists.record.violate("Python: %v", err)
					return
				}
			}
		})
	}
	return l, nil
}

// call gives some transactions so little time that it runs out in the middle.
func (l *pythonLoad) call(random *rand.Rand, m mode, request pythonRequest) (pythonReply, error) {
	timeout := operationTimeout
	if random.Intn(10) == 0 {
		timeout = time.Duration(1+random.Intn(20)) * time.Millisecond
	}
	request.Asyncio = m.asyncio
	request.Options = map[string]any{"timeout": timeout.Seconds(), "pessimistic": m.pessimistic,
		"two_phase_commit": !m.async, "check_reads": !m.pessimistic && random.Intn(4) == 0}
	reply, err := l.python.call(request)
	if reply.Error != "" {
		l.lists.record.met("Python: " + numbers.ReplaceAllString(shorten(errors.New(reply.Error)), "N"))
	}
	return reply, err
}

func (l *pythonLoad) appendToLists(random *rand.Rand) error {
	t := &listTxn{client: l.lists.client, mode: pythonModes[random.Intn(len(pythonModes))], appended: map[*listKey]bool{}}
	set := l.lists.currentKeys(random.Intn(keySets))
	var steps []pythonStep
	for range 1 + random.Intn(maxListSteps) {
		key := set[random.Intn(len(set))]
		step := pythonStep{Key: string(key.name), Read: []string{"get", "get_many", "scan"}[random.Intn(3)]}
		if random.Intn(2) == 0 {
			step.Append = binary.BigEndian.AppendUint64(nil, key.lastElement.Add(1))
			if t.mode.pessimistic {
				step.Read = "get_for_update"
			}
		}
		t.keys, steps = append(t.keys, key), append(steps, step)
	}
	called := l.lists.clock.Add(1)
	reply, err := l.call(random, t.mode, pythonRequest{Steps: steps})
	if err != nil || reply.StartTS == 0 {
		return err
	}
	t.outcome = reply.Outcome
	for i, value := range reply.Values {
		key, kind := t.keys[i], byte('r')
		if steps[i].Read == "get_for_update" {
			kind = 'l'
		}
		t.saw(kind, key, value)
		if steps[i].Append != nil {
			t.ops, t.appended[key] = append(t.ops, listOp{kind: 'a', key: key.number, value: steps[i].Append}), true
		}
	}
	line, err := t.line(reply.StartTS, called, l.lists.clock.Add(1))
	l.lists.history.add(t, line)
	return err
}

func randomTransfer(random *rand.Rand) []pythonStep {
	accounts, amount := random.Perm(bankAccounts), 1+random.Intn(1000)
	return []pythonStep{{Read: "get_for_update", Key: accountKey(accounts[0]), Amount: -amount},
		{Read: "get_for_update", Key: accountKey(accounts[1]), Amount: amount}}
}

func checkTotal(reader string, total int) error {
	if total != 0 {
		return fmt.Errorf("for %s, the accounts add up to %d", reader, total)
	}
	return nil
}

func (l *pythonLoad) transfer(random *rand.Rand) error {
	m := pythonModes[random.Intn(len(pythonModes))]
	reply, err := l.call(random, m, pythonRequest{Bank: true, Steps: randomTransfer(random)})
	if reply.Outcome == outcomeCommitted && m.asyncio {
		l.asyncioTransfers.Add(1)
	} else if reply.Outcome == outcomeCommitted {
		l.threadTransfers.Add(1)
	}
	return errors.Join(err, checkTotal(m.name, reply.Total))
}

// transferInGo returns only what no fault explains.
func (l *pythonLoad) transferInGo(random *rand.Rand) error {
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	txn, err := beginTxn(ctx, l.lists.client.Client, mode{async: random.Intn(2) == 0})
	if err != nil {
		return nil
	}
	defer txn.Rollback()
	var keys [][]byte
	for account := range bankAccounts {
		keys = append(keys, []byte(accountKey(account)))
	}
	found, err := txn.BatchGet(ctx, keys)
	if err != nil {
		return nil
	}
	balances, total := map[string]int{}, 0
	for key, entry := range found {
		if balances[key], err = strconv.Atoi(string(entry.Value)); err != nil {
			return err
		}
		total += balances[key]
	}
	for _, step := range randomTransfer(random) {
		err = errors.Join(err, txn.Set([]byte(step.Key), []byte(strconv.Itoa(balances[step.Key]+step.Amount))))
	}
	if err == nil && txn.Commit(ctx) == nil {
		l.goTransfers.Add(1)
	}
	return errors.Join(err, checkTotal("client-go", total))
}

func (l *pythonLoad) stop() {
	l.cancel()
	l.workers.Wait()
	threads, asyncio, inGo := l.threadTransfers.Load(), l.asyncioTransfers.Load(), l.goTransfers.Load()
	fmt.Printf("bank: %d transfers and audits from Python threads, %d from asyncio, %d from client-go\n", threads, asyncio, inGo)
	if min(threads, asyncio, inGo) == 0 {
		l.lists.record.violate("a client of the bank has committed nothing")
	}
	if err := l.python.stop(); err != nil {
		l.lists.record.violate("Python: %v", err)
	}
}
