// Package juicefs runs JuiceFS's metadata engine, unmodified, against a cluster and compares the
// file system with a model. It is a module of its own so that JuiceFS gets the client-go version
// that it ships with. Start it with ./run, which sets the build tags.
package juicefs

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/juicedata/juicefs/pkg/meta"
	"github.com/juicedata/juicefs/pkg/utils"
	"github.com/sirupsen/logrus"
	"golang.org/x/sync/errgroup"
)

var (
	pd         = flag.String("pd", "", "PD's client address")
	prefix     = flag.String("prefix", "", "start of each volume's name")
	minRegions = flag.Int("regions", 8, "wait for this many regions; a tenant may not count them, and needs 0")
)

const (
	clientCount    = 4
	workerCount    = 32
	filesPerWorker = 80
)

func TestMain(m *testing.M) {
	calls := flag.Bool("calls", false, "answer commands on standard input instead of running the test")
	if flag.Parse(); *pd == "" {
		log.Fatal("-pd is required")
	}
	utils.SetLogLevel(logrus.ErrorLevel)
	if *calls {
		answerCalls()
		return
	}
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// connect returns a client with connections and caches of its own. The environment may have TIKV_TLS=CA,CERT,KEY.
func connect(volume string) meta.Meta {
	conf := meta.DefaultConf()
	conf.NoBGJob = true
	address := "tikv://" + *pd + "/" + *prefix + volume
	if files := strings.Split(os.Getenv("TIKV_TLS"), ","); len(files) == 3 {
		address += "?" + url.Values{"ca": {files[0]}, "cert": {files[1]}, "key": {files[2]}}.Encode()
	}
	m := meta.NewClient(address, conf)
	// There is no object store to delete data from.
	m.OnMsg(meta.DeleteSlice, func(...any) error { return nil })
	return m
}

// mount connects to a formatted volume and opens a session.
func mount(t *testing.T, volume string) meta.Meta {
	m := connect(volume)
	_, err := m.Load(true)
	must(t, err)
	must(t, m.NewSession(true))
	t.Cleanup(func() { must(t, m.CloseSession()) })
	return m
}

func TestJuiceFS(t *testing.T) {
	must(t, connect("volume").Init(&meta.Format{Name: "volume", BlockSize: 4096, DirStats: true}, false))
	var clients []meta.Meta
	for range clientCount {
		clients = append(clients, mount(t, "volume"))
	}
	first := &worker{m: clients[0], model: tree{}}
	first.mkdir("/shared")
	must(t, first.err)
	model := first.model

	// Each step builds on the one before.
	step := func(name string, f func(t *testing.T)) {
		if !t.Run(name, f) {
			t.FailNow()
		}
	}
	step("populate", func(t *testing.T) {
		populate(t, clients, model)
		raceToCreate(t, clients, model)
		awaitRegions(t, *minRegions)
		requireTree(t, mount(t, "volume"), model)
	})
	step("dump and load JSON", func(t *testing.T) {
		var dump bytes.Buffer
		must(t, clients[1].DumpMeta(&dump, meta.RootInode, 4, true, true, false))
		must(t, connect("json").LoadMeta(&dump))
		requireTree(t, mount(t, "json"), model)
	})
	step("remove", func(t *testing.T) {
		for i := 0; i < workerCount; i += 4 {
			first.removeAll(home(i))
		}
		must(t, first.err)
		requireTree(t, mount(t, "volume"), model)
	})
	// As in `juicefs gc --delete`. It starts with the cluster's GC, and goes on if that is refused.
	step("collect garbage", func(t *testing.T) {
		errno := clients[3].ListSlices(meta.Background(), map[meta.Ino][]meta.Slice{}, false, true, nil)
		must(t, failure(errno, "list slices", "/"))
	})
	step("dump and load binary", func(t *testing.T) {
		var dump bytes.Buffer
		must(t, clients[2].DumpMetaV2(meta.Background(), &dump, &meta.DumpOption{Threads: 4}))
		must(t, connect("binary").LoadMetaV2(meta.Background(), &dump, &meta.LoadOption{Threads: 4}))
		requireTree(t, mount(t, "binary"), model)
	})
	step("destroy one volume", func(t *testing.T) {
		must(t, connect("json").Reset())
		if errno := connect("json").GetAttr(meta.Background(), model["/shared"].Inode, &meta.Attr{}); errno != syscall.ENOENT {
			t.Fatalf("/shared of the destroyed volume: %v, want ENOENT", errno)
		}
	})
}

func home(worker int) string { return fmt.Sprintf("/home-%d", worker) }

// populate runs all workers at once and adds what they made to the model.
func populate(t *testing.T, clients []meta.Meta, model tree) {
	var group errgroup.Group
	var workers []*worker
	for i := range workerCount {
		w := &worker{m: clients[i%len(clients)], model: maps.Clone(model)}
		workers = append(workers, w)
		group.Go(func() error {
			w.populate(home(i), filesPerWorker)
			return w.err
		})
	}
	must(t, group.Wait())
	for _, w := range workers {
		maps.Copy(model, w.model)
	}
}

// raceToCreate has all clients create the same file at once. Exactly one may succeed.
func raceToCreate(t *testing.T, clients []meta.Meta, model tree) {
	for i := range 10 {
		name := fmt.Sprintf("/shared/race-%d", i)
		results := make(chan *worker)
		for _, m := range clients {
			go func() {
				w := &worker{m: m, model: tree{"/shared": model["/shared"]}}
				w.create(name, 0o644)
				results <- w
			}()
		}
		winners := 0
		for range clients {
			if w := <-results; w.err == nil {
				winners++
				model[name] = w.model[name]
			} else if !errors.Is(w.err, syscall.EEXIST) {
				t.Error(w.err)
			}
		}
		if winners != 1 {
			t.Fatalf("%d clients created %s", winners, name)
		}
	}
}

// awaitRegions waits until the stores have split the data into at least that many regions.
func awaitRegions(t *testing.T, want int) {
	var regions struct{ Count int }
	for deadline := time.Now().Add(time.Minute); regions.Count < want; <-time.After(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d regions, want at least %d", regions.Count, want)
		}
		response, err := http.Get("http://" + *pd + "/pd/api/v1/regions")
		must(t, err)
		must(t, errors.Join(json.NewDecoder(response.Body).Decode(&regions), response.Body.Close()))
	}
	t.Logf("%d regions", regions.Count)
}
