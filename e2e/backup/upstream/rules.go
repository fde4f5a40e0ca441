package upstream

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"regexp"

	brpb "github.com/pingcap/kvproto/pkg/brpb"
	"github.com/pingcap/kvproto/pkg/debugpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/tikv/client-go/v2/util/codec"
)

// ownRoutes are HTTP paths that only our servers have.
var ownRoutes = regexp.MustCompile(`^/pd/api/v1/(gc/(status|lifetime|run|barriers)|cluster/format|admin/history-start)|^/recovery-info`)

// refusal is the original's answer to a request that only our store would serve, or nil.
func (p *Proxy) refusal(method string, frame []byte) []byte {
	var request brpb.BackupRequest
	if method != "backup" || request.Unmarshal(frame) != nil {
		return nil
	}
	err := errors.Join(p.checkVersion(&request), p.checkFolder(request.StorageBackend.GetLocal()), p.checkBoundaries(&request))
	if err == nil {
		return nil
	}
	answer, _ := (&brpb.BackupResponse{Error: &brpb.Error{Msg: err.Error()}}).Marshal()
	return answer
}

func (p *Proxy) checkVersion(request *brpb.BackupRequest) error {
	wanted := request.DstApiVersion
	if !request.IsRawKv || wanted == p.options.API || wanted == kvrpcpb.APIVersion_V2 {
		return nil
	}
	names := []string{"V1", "V1ttl", "V2"}
	return fmt.Errorf("invalid backup version, cur: %s, dst: %s", names[p.options.API], names[wanted])
}

// The original opens the backend's folder, and creates only its own below it.
func (p *Proxy) checkFolder(folder *brpb.Local) error {
	if folder == nil {
		return nil
	}
	const failure = "%s(Os { code: %d, kind: %s, message: %q })"
	info, err := os.Stat(folder.Path)
	if err != nil {
		return fmt.Errorf(failure, "Io", 2, "NotFound", "No such file or directory")
	}
	if p.options.OtherUser && info.Mode()&0o007 != 0o007 {
		return fmt.Errorf(failure, "Io", 13, "PermissionDenied", "Permission denied")
	}
	return nil
}

// In a transactional backup, the original decodes each region boundary within the ranges, and panics if it cannot.
func (p *Proxy) checkBoundaries(request *brpb.BackupRequest) error {
	if request.IsRawKv {
		return nil
	}
	ranges := request.SubRanges
	if len(ranges) == 0 {
		ranges = []*kvrpcpb.KeyRange{{StartKey: request.StartKey, EndKey: request.EndKey}}
	}
	regions, err := p.cluster.Regions()
	for _, region := range regions {
		boundary, _ := hex.DecodeString(region.StartKey)
		if _, _, err := codec.DecodeBytes(boundary, nil); err == nil || len(boundary) == 0 {
			continue
		}
		for _, r := range ranges {
			if within(boundary, encode(r.StartKey), encode(r.EndKey)) {
				p.t.Errorf("the original would panic: a transactional backup crosses the region boundary %q", boundary)
				return errors.New("KeyPadding")
			}
		}
	}
	return err
}

// The original takes the empty start of a reverse scan for the smallest key.  It then finds nothing, or
// answers KeyNotInRegion.
func (p *Proxy) checkScans(method string, frame []byte) {
	check := func(scan *kvrpcpb.RawScanRequest) {
		if scan.GetReverse() && len(scan.StartKey) == 0 {
			p.t.Error("the original would misread a reverse scan from an empty key")
		}
	}
	if scan := new(kvrpcpb.RawScanRequest); method == "RawScan" && scan.Unmarshal(frame) == nil {
		check(scan)
	}
	if batch := new(tikvpb.BatchCommandsRequest); method == "BatchCommands" && batch.Unmarshal(frame) == nil {
		for _, request := range batch.Requests {
			check(request.GetRawScan())
		}
	}
}

func (p *Proxy) isFatal(method string, requestFrame, responseFrame []byte) bool {
	var request brpb.BackupRequest
	var response brpb.BackupResponse
	if p.options.FatalKey == nil || method != "backup" || request.Unmarshal(requestFrame) != nil || response.Unmarshal(responseFrame) != nil {
		return false
	}
	return !request.IsRawKv && within(p.options.FatalKey, response.StartKey, response.EndKey)
}

func (p *Proxy) rewrite(method string, response []byte) []byte {
	switch method {
	case "GetMembers", "GetStore", "GetAllStores":
		return []byte(p.disguise.Replace(string(response)))
	case "GetStoreInfo":
		// The original records only a switch to or from V2.
		var info debugpb.GetStoreInfoResponse
		if info.Unmarshal(response) == nil && info.ApiVersion == kvrpcpb.APIVersion_V1TTL {
			info.ApiVersion = kvrpcpb.APIVersion_V1
			response, _ = info.Marshal()
		}
	}
	return response
}

func within(key, start, end []byte) bool {
	return bytes.Compare(start, key) <= 0 && (len(end) == 0 || bytes.Compare(key, end) < 0)
}

func encode(bound []byte) []byte {
	if len(bound) == 0 {
		return nil
	}
	return codec.EncodeBytes(nil, bound)
}
