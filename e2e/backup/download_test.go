package backup

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"
	"os"
	"path/filepath"
	"slices"
	"testing"

	brpb "github.com/pingcap/kvproto/pkg/brpb"
	"github.com/pingcap/kvproto/pkg/import_sstpb"
	"github.com/pingcap/kvproto/pkg/metapb"

	"e2e/released"
)

const noChecksum, crc32c = 0, 1

// tableWithHugeBlock is a table file whose only block says that its properties take an exabyte.
func tableWithHugeBlock(checksumType byte, magic uint64) []byte {
	const name = "rocksdb.properties"
	little := binary.LittleEndian
	handle := binary.AppendUvarint([]byte{0}, 1<<60)
	oneRestartPoint := []byte{0, 0, 0, 0, 1, 0, 0, 0}
	block := slices.Concat([]byte{0, byte(len(name)), byte(len(handle))}, []byte(name), handle, oneRestartPoint)
	footer := make([]byte, 41)
	copy(footer, []byte{checksumType, 0, byte(len(block)), 0, byte(len(block))})
	copy(footer[5:], handle) // Where a footer of the oldest format begins.
	block = append(block, 0) // Not compressed.
	masked := bits.RotateLeft32(crc32.Checksum(block, crc32.MakeTable(crc32.Castagnoli)), 17) + 0xa282ead8
	return slices.Concat(little.AppendUint32(block, masked), little.AppendUint64(little.AppendUint32(footer, 2), magic))
}

func TestDownloadOfImpossibleTables(t *testing.T) {
	t.Parallel()
	const magic, oldestMagic = 0x88e241b785f4cff7, 0xdb4775248b80fb57
	url := t.TempDir()
	s := single(t, allow(url))
	conn, err := released.Dial(s.Stores[0].Addrs[0])
	must(t, err)
	defer conn.Close()
	refuses := func(want string, table []byte) {
		t.Helper()
		must(t, os.WriteFile(filepath.Join(url, "table"), table, 0o644))
		reply, err := import_sstpb.NewImportSSTClient(conn).Download(s.ctx, &import_sstpb.DownloadRequest{
			Name:           "table",
			Sst:            import_sstpb.SSTMeta{Uuid: make([]byte, 16), CfName: "default", RegionId: 2, RegionEpoch: &metapb.RegionEpoch{Version: 1}},
			StorageBackend: &brpb.StorageBackend{Backend: &brpb.StorageBackend_Local{Local: &brpb.Local{Path: url}}}})
		must(t, err)
		contains(t, reply.GetError().GetMessage(), want)
	}
	refuses("too large for memory", tableWithHugeBlock(crc32c, magic))
	refuses("does not end like a table file", tableWithHugeBlock(noChecksum, magic))
	refuses("does not end like a table file", tableWithHugeBlock(crc32c, oldestMagic))
}
