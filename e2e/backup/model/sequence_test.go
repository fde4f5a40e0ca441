// Package model runs seeded sequences of backups, restores and recoveries on real servers, and compares
// each result with a model.  See README.md.
package model

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
)

var (
	bin       = flag.String("bin", "../../../build/release/bin", "folder of the programs")
	firstSeed = flag.Uint64("seed", 1, "seed of the first sequence")
	sequences = flag.Uint64("sequences", 4, "number of sequences, with consecutive seeds")
	length    = flag.Int("steps", 40, "steps in a sequence")
	times     = flag.Int("times", 2, "how many of the times on offer are restored at a sequence's end")
	without   = flag.String("without", "", "operations to leave out, separated by commas")
)

const hangGuard = 2 * time.Minute

// operation is a kind of step.  It returns false, having done nothing, if the state does not allow it.
type operation struct {
	name   string
	weight int
	run    func(*sequence) bool
}

var operations = []operation{
	{"write", 28, (*sequence).write},
	{"write-raw", 6, (*sequence).writeRaw},
	{"delete-range", 12, (*sequence).deleteRange},
	{"import", 10, (*sequence).importKeys},
	{"flashback", 4, (*sequence).flashBack},
	{"gc", 5, (*sequence).collectGarbage},
	{"split", 5, (*sequence).split},
	{"merge", 2, (*sequence).merge},
	{"create-keyspace", 2, (*sequence).addKeyspace},

	{"backup", 26, (*sequence).backUp},
	{"interrupt-backup", 5, (*sequence).interruptBackup},
	{"resume-backup", 50, (*sequence).resumeBackup},
	{"repeat-backup", 1, (*sequence).repeatBackup},
	{"rotate-backup-key", 2, (*sequence).rotateBackupKey},
	{"prune", 3, (*sequence).prune},
	{"delete-backup", 1, (*sequence).deleteBackup},
	{"damage-backup", 1, (*sequence).damageBackup},

	{"restore", 4, (*sequence).restoreAside},
	{"move-to-restored", 2, (*sequence).moveToRestored},
	{"restore-part", 9, (*sequence).restorePart},

	{"follow", 8, (*sequence).follow},
	{"kill-followers", 3, (*sequence).killFollowers},
	{"restore-log", 5, (*sequence).restoreLog},
	{"check-standby", 10, (*sequence).checkStandby},
	{"promote", 3, (*sequence).promote},

	{"copy-volumes", 8, (*sequence).copyVolumes},
	{"roll-back", 4, (*sequence).rollBack},
	{"roll-back-stores", 8, (*sequence).rollBackStores},
	{"force-pd", 3, (*sequence).forcePD},
	{"rebuild-pd", 1, (*sequence).rebuildPD},
	{"rotate-master-key", 1, (*sequence).rotateMasterKey},
}

// sequence is one source cluster at a time, one backup location, and the model of both.
type sequence struct {
	t      *testing.T
	random *rand.Rand
	api    kvrpcpb.APIVersion
	url    string
	step   int
	log    []string
	seen   map[string]int // operations and outcomes

	source  *site
	backups catalog
	keyFile string // of the next backup
}

func TestSequences(t *testing.T) {
	*bin, _ = filepath.Abs(*bin)
	var mu sync.Mutex
	seen := map[string]int{}
	t.Cleanup(func() { checkCoverage(t, seen) })
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			s := &sequence{t: t, url: t.TempDir(), seen: map[string]int{}}
			defer func() {
				if t.Failed() || *sequences == 1 {
					t.Logf("-seed=%d -sequences=1:\n%s", seed, strings.Join(s.log, "\n"))
				}
			}()
			s.run(seed)
			mu.Lock()
			defer mu.Unlock()
			for what, count := range s.seen {
				seen[what] += count
			}
		})
	}
}

// checkCoverage keeps a long run from passing because it never got to the hard cases.
func checkCoverage(t *testing.T, seen map[string]int) {
	for _, what := range slices.Sorted(maps.Keys(seen)) {
		t.Logf("%5d %s", seen[what], what)
	}
	if *sequences < 100 || *without != "" {
		return
	}
	wanted := []string{sawIncrement, sawStandIn, sawResumedBackup, sawPruned, sawInexact, sawFence, sawAbort, sawBackupOfFence, sawLostClaim, sawTakeover, sawStrandedStandby}
	for _, op := range operations {
		wanted = append(wanted, op.name)
	}
	for _, what := range wanted {
		if seen[what] == 0 {
			t.Errorf("no sequence has passed with: %s", what)
		}
	}
}

const (
	sawIncrement       = "an increment"
	sawStandIn         = "a full backup in place of an increment"
	sawResumedBackup   = "a backup resumed at its old timestamp"
	sawPruned          = "a pruned backup"
	sawRestore         = "a restored cluster"
	sawInexact         = "a restore with inexact ranges"
	sawFence           = "a restore interrupted behind its fence"
	sawAbort           = "an aborted restore"
	sawBackupOfFence   = "a backup during a partial restore"
	sawLostClaim       = "a PD lost during a partial restore"
	sawTakeover        = "a stalled restore taken over"
	sawStrandedStandby = "a standby that refuses another history"
)

func (s *sequence) run(seed uint64) {
	s.random = rand.New(rand.NewPCG(seed, 0))
	s.api = []kvrpcpb.APIVersion{kvrpcpb.APIVersion_V1, kvrpcpb.APIVersion_V2}[seed%2]
	s.source = s.startSite(pick(s, []int{1, 1, 1, 1, 1, 1, 1, 3}))
	s.addKeyspace()
	s.fill()
	s.backUp()
	for s.step = 1; s.step <= *length; s.step++ {
		// Where an interruption lands depends on timing.  That must not shift the draws of later steps.
		s.random = rand.New(rand.NewPCG(seed, uint64(s.step)))
		for !s.try(s.draw()) {
		}
		s.checkSource()
	}
	s.note("%d. end", s.step)
	s.backUp()
	s.restoreOffered()
}

func (s *sequence) draw() operation {
	var weighted []operation
	for _, op := range operations {
		if !slices.Contains(strings.Split(*without, ","), op.name) {
			weighted = append(weighted, slices.Repeat([]operation{op}, op.weight)...)
		}
	}
	return pick(s, weighted)
}

func (s *sequence) try(op operation) bool {
	before := s.log
	s.log = append(s.log, fmt.Sprintf("%d. %s", s.step, op.name))
	if !op.run(s) {
		s.log = before
		return false
	}
	s.seen[op.name]++
	return true
}

func (s *sequence) note(format string, args ...any) {
	s.log = append(s.log, "    "+fmt.Sprintf(format, args...))
}

func (s *sequence) oneIn(n int) bool { return s.random.IntN(n) == 0 }

func pick[T any](s *sequence, choices []T) T { return choices[s.random.IntN(len(choices))] }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
