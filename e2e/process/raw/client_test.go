package raw

import (
	"context"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/metapb"
	pd "github.com/tikv/pd/client"
	"github.com/tikv/pd/client/opt"
)

type noStores struct{ pd.Client }

func (noStores) GetStore(context.Context, uint64, ...opt.GetStoreOption) (*metapb.Store, error) {
	return nil, nil
}

func TestARouteToARemovedStoreIsForgotten(t *testing.T) {
	c := &Client{pd: noStores{}, attempt: time.Second, observe: func(string) {}}
	c.insert(&region{meta: &metapb.Region{}, leader: &metapb.Peer{StoreId: 7}})
	if again, err := c.once(t.Context(), []byte("k"), nil, nil); !again || len(c.regions) != 0 {
		t.Errorf("%v: again %v, %d routes kept", err, again, len(c.regions))
	}
}
