package backup

import (
	"strings"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"

	"e2e/process/cluster"
)

func TestFollowersOutlastThePDMemberThatTheyWereGiven(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary := single(t, allow(url)+quickFeed)
	standby := start(t, kvrpcpb.APIVersion_V1, cluster.Options{PDs: 3, StoreConfig: allow(url) + quickFeed})
	primary.ctl("txn", "put", "a", "1")
	writer := primary.followInto(url)
	member := "--pd=" + strings.Split(standby.PDAddrs(), ",")[0]
	follower := standby.launch(standby.command("standby", "follow", url, member))
	catchUp := func() {
		ts := primary.awaitLog(writer)
		standby.awaitWhile(follower, "the standby", func() bool { return standby.positions().Standby.Timestamp >= ts })
	}
	catchUp()
	waiting := standby.launch(standby.command("backup", "follow", url, member, "--rate-limit=0", "--interval=50ms"))
	standby.awaitWhile(waiting, "the wait", func() bool { return strings.Contains(waiting.out.String(), "once it is promoted") })

	standby.PDs[0].Kill()
	must(t, primary.Admin("POST", "/pd/api/v1/gc/lifetime", `{"lifetime": "7h"}`, nil))
	standby.await("a leader", func() bool { return standby.command("standby", "status").Run() == nil })
	catchUp()
	standby.ctl("standby", "switchover", url, handshake)
	standby.awaitWhile(waiting, "the log", func() bool { return standby.positions().Log.Timestamp > 0 })
}
