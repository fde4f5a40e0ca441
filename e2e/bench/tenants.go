package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"e2e/process/cluster"

	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/txnkv"
)

const (
	floodUnits = 1000 // The flooding tenant's rate.
	quietGrant = `{"prefixes": ["table"], "rate": 100000000, "quota_bytes": 100000000000}`
)

func tenantLines() []group {
	return []group{{lines: []line{{"tenants/cost", enforcementCost}}}, {lines: []line{{"tenants/flood", besideFloods}}}}
}

// startEnforcing starts one store with access control, and loads a table for the tenant "quiet".
func (e *env) startEnforcing(ctx context.Context) (*txnTables, error) {
	secured, err := cluster.Options{}.WithMembers(e.tmp)
	if err != nil {
		return nil, err
	}
	if err := e.startWith(ctx, 1, 1, "", func(o *cluster.Options) { o.TLS, o.PDConfig = secured.TLS, secured.PDConfig }); err != nil {
		return nil, err
	}
	if err := e.cluster.SetAccessMode(ctx, "enforce"); err != nil {
		return nil, err
	}
	quiet, err := e.cluster.Grant(ctx, "quiet", quietGrant)
	if err != nil {
		return nil, err
	}
	defer actAs(quiet)()
	return loadTxnTables(ctx, e, 1)
}

// actAs gives the certificate to the clients that are created until restore is called.
func actAs(who cluster.Identity) (restore func()) {
	return config.UpdateGlobal(func(c *config.Config) { c.Security = config.NewSecurity(who.CA, who.Cert, who.Key, nil) })
}

// enforcementCost compares one of many tenants with a member, whose requests are not checked.
func enforcementCost(ctx context.Context, e *env) (Values, error) {
	tenant, err := e.startEnforcing(ctx)
	if err != nil {
		return nil, err
	}
	defer tenant.client.Close()
	grants, rounds := make([]string, 999), max(1, int(50*e.seconds))
	if e.quick {
		grants, rounds = grants[:20], max(2, e.amount(rounds))
	}
	for i := range grants {
		grants[i] = fmt.Sprintf(`"team%d": {"prefixes": ["other%03d/"], "rate": 1000, "quota_bytes": 1000000000}`, i, i)
	}
	if err := e.cluster.ChangeAccess(ctx, "POST", "/grants", "{"+strings.Join(grants, ",")+"}"); err != nil {
		return nil, err
	}
	quiet, err := e.cluster.NewIdentity("quiet")
	if err != nil {
		return nil, err
	}
	v, both := Values{}, [2]*txnTables{}
	for i, who := range []cluster.Identity{e.cluster.Member(), quiet} { // New ones: a client's past affects its batching.
		defer actAs(who)()
		both[i] = &txnTables{rows: tenant.rows}
		if both[i].client, err = txnkv.NewClient([]string{e.cluster.PDAddrs()}); err != nil {
			return nil, err
		}
		defer both[i].client.Close()
	}
	stores := [2][]*cluster.Process{e.cluster.Stores, e.cluster.Stores}
	if v["get_more_cpu_percent"], err = e.moreCPU(ctx, "gets", both, stores, rounds, (*txnTables).get); err != nil {
		return nil, err
	}
	if v["put_more_cpu_percent"], err = e.moreCPU(ctx, "puts", both, stores, rounds, (*txnTables).putInOnePhase); err != nil {
		return nil, err
	}
	if err := e.timeRevocations(ctx, both[1], v); err != nil {
		return nil, err
	}
	return v, e.noteIdleCPU(ctx)
}

func (e *env) timeRevocations(ctx context.Context, quiet *txnTables, v Values) (err error) {
	random := rand.New(rand.NewPCG(1, 1))
	v["revocation_seconds"], err = e.timeRevocation(ctx, func(ctx context.Context) error { return quiet.get(ctx, random) })
	if err != nil {
		return err
	}
	atPD, err := e.timeRevocation(ctx, func(ctx context.Context) error {
		_, err := quiet.client.GetPDClient().GetExternalTimestamp(ctx)
		return err
	})
	e.notes = append(e.notes, fmt.Sprintf("PD refuses an open connection %.3f s after a revocation", atPD))
	return err
}

// timeRevocation is the longest time from a request to revoke until the tenant's open connection is refused.
func (e *env) timeRevocation(ctx context.Context, request func(context.Context) error) (longest float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.HangGuard)
	defer cancel()
	for range 3 {
		if err := request(ctx); err != nil {
			return 0, err
		}
		begin := time.Now()
		for err = e.cluster.Admin("DELETE", "/pd/api/v1/access/grants/quiet", "", nil); err == nil; {
			err = request(ctx)
		}
		longest = max(longest, time.Since(begin).Seconds())
		if !strings.Contains(err.Error(), "permission denied") {
			return 0, err
		}
		if err := e.cluster.ChangeAccess(ctx, "PUT", "/grants/quiet", quietGrant); err != nil {
			return 0, err
		}
	}
	return longest, nil
}

// noteIdleCPU shows the part of the cost that no request causes.
func (e *env) noteIdleCPU(ctx context.Context) error {
	for _, mode := range []string{"enforce", "off"} {
		if err := e.cluster.SetAccessMode(ctx, mode); err != nil {
			return err
		}
		e.settle()
		store, pd, idle := e.cluster.Stores[0], e.cluster.PDs[0], e.pause(5*time.Second, time.Second)
		storeCPU, pdCPU := feedCPUSince(store, feedCPU{}), feedCPUSince(pd, feedCPU{})
		time.Sleep(idle)
		e.notes = append(e.notes, fmt.Sprintf("idle, mode %s: the store uses %.2f %% of a core, and PD %.2f", mode,
			100*feedCPUSince(store, storeCPU).all/float64(idle), 100*feedCPUSince(pd, pdCPU).all/float64(idle)))
	}
	return nil
}

// besideFloods compares a tenant's latency alone and beside one that sends four times what its rate allows.
func besideFloods(ctx context.Context, e *env) (Values, error) {
	quiet, err := e.startEnforcing(ctx)
	if err != nil {
		return nil, err
	}
	defer quiet.client.Close()
	who, err := e.cluster.Grant(ctx, "loud", `{"prefixes": ["t%80"]}`)
	if err != nil {
		return nil, err
	}
	defer actAs(who)()
	loud, err := loadSales(ctx, e)
	if err != nil {
		return nil, err
	}
	defer loud.client.Close()
	if err := e.cluster.ChangeAccess(ctx, "PUT", "/grants/loud", fmt.Sprintf(`{"prefixes": ["t%%80"], "rate": %d}`, floodUnits)); err != nil {
		return nil, err
	}
	v := Values{}
	for _, kind := range []string{"puts", "scans", "queries"} {
		f, err := newFlood(ctx, who, loud, kind)
		if err == nil {
			v[kind+"_p99_times"], err = e.besideFlood(ctx, quiet, f)
		}
		if err != nil {
			return nil, err
		}
	}
	return v, nil
}

// besideFlood returns the larger of the ratios for the quiet tenant's gets and puts.
func (e *env) besideFlood(ctx context.Context, quiet *txnTables, f *flood) (float64, error) {
	measure := func() (get, put float64, err error) {
		ctx, stop := context.WithCancel(ctx)
		gets := startSteadyLoad(ctx, quiet.get)
		puts := startSteadyLoad(ctx, func(ctx context.Context, random *rand.Rand) error {
			return retryConflicts(func() error { return quiet.putInOnePhase(ctx, random) })
		})
		begin := time.Now()
		time.Sleep(time.Duration(e.seconds * float64(time.Second)))
		all := period{begin, time.Now()}
		stop()
		err = errors.Join(gets.wait(), puts.wait())
		return gets.usualP99(all), puts.usualP99(all), err
	}
	getAlone, putAlone, err := measure()
	if err != nil {
		return 0, err
	}
	f.perSecond.Store(2 * floodUnits) // More than any kind is allowed, to find out how many that is.
	flooding, stop := context.WithCancel(ctx)
	ended := make(chan error)
	go func() { ended <- f.run(flooding) }()
	time.Sleep(2 * time.Second)
	f.served.Store(0)
	time.Sleep(time.Second)
	sent := 4 * max(1, f.served.Load())
	f.perSecond.Store(sent)
	time.Sleep(time.Second)
	f.served.Store(0)
	get, put, err := measure()
	served := float64(f.served.Load()) / e.seconds
	stop()
	time.Sleep(time.Second) // The store drains its queue.
	e.notes = append(e.notes, fmt.Sprintf("%d %s a second, %.0f served: p99 of gets %.0f to %.0f us, of puts %.0f to %.0f",
		sent, f.kind, served, getAlone, get, putAlone, put))
	return max(get/getAlone, put/putAlone), errors.Join(err, <-ended)
}
