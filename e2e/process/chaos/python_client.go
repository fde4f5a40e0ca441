package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// The messages of e2e/bindings/chaos_client.py.
type (
	pythonStep struct {
		Read, Key string // Read names a method.
		Append    []byte
		Amount    int
	}
	pythonRequest struct {
		ID            int
		Asyncio, Bank bool
		Options       map[string]any
		Steps         []pythonStep
	}
	pythonReply struct {
		ID                  int
		Outcome, Error, Bug string
		StartTS             uint64
		Values              [][]byte // Of the steps that it came to.
		Total               int      // Of all accounts.
	}
)

// pythonClient is that process.
type pythonClient struct {
	cmd   *exec.Cmd
	input io.WriteCloser

	mu      sync.Mutex
	lastID  int
	waiting map[int]chan pythonReply
}

func startPythonClient(command, pdAddrs string) (*pythonClient, error) {
	argv := append(strings.Fields(command), pdAddrs)
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		return nil, err
	}
	replies := json.NewDecoder(output)
	if err := replies.Decode(new(pythonReply)); err != nil {
		return nil, fmt.Errorf("the Python client did not connect: %w", err)
	}
	p := &pythonClient{cmd: cmd, input: input, waiting: map[int]chan pythonReply{}}
	go func() {
		for reply := (pythonReply{}); replies.Decode(&reply) == nil; reply = (pythonReply{}) {
			p.mu.Lock()
			p.waiting[reply.ID] <- reply
			delete(p.waiting, reply.ID)
			p.mu.Unlock()
		}
	}()
	return p, nil
}

// call fails only for faults of the client itself.
func (p *pythonClient) call(request pythonRequest) (pythonReply, error) {
	answer := make(chan pythonReply, 1)
	p.mu.Lock()
	p.lastID++
	request.ID, p.waiting[p.lastID] = p.lastID, answer
	err := json.NewEncoder(p.input).Encode(request)
	p.mu.Unlock()
	if err != nil {
		return pythonReply{}, err
	}
	select {
	case reply := <-answer:
		if reply.Bug != "" {
			err = errors.New(reply.Bug)
		}
		return reply, err
	case <-time.After(operationTimeout + time.Minute):
		return pythonReply{}, errors.New("no answer, long after the timeout")
	}
}

func (p *pythonClient) stop() error { return errors.Join(p.input.Close(), p.cmd.Wait()) }
