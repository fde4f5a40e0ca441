package org.tikv.interop;

import static org.tikv.interop.Main.bytes;
import static org.tikv.interop.Main.check;

import java.util.ArrayList;
import java.util.List;
import org.tikv.common.TiSession;
import org.tikv.common.util.Pair;
import org.tikv.kvproto.Kvrpcpb.KvPair;
import org.tikv.raw.RawKVClient;
import org.tikv.shade.com.google.protobuf.ByteString;
import org.tikv.txn.KVClient;

/** Bulk import: the client splits, scatters, writes to every replica and ingests at the leader. */
final class Ingest {
  private static final ByteString START = bytes("ingest/");
  private static final ByteString END = bytes("ingest0");

  static void raw(TiSession session) {
    RawKVClient client = session.createRawClient();
    client.ingest(pairs());
    checkScan(client.scan(START, END));
  }

  static void transactional(TiSession session) {
    KVClient client = session.createKVClient();
    long before = session.getTimestamp().getVersion();
    client.ingest(pairs());
    checkScan(client.scan(START, END, session.getTimestamp().getVersion()));
    check(client.scan(START, END, before).isEmpty(), "an older snapshot sees nothing");
  }

  private static List<Pair<ByteString, ByteString>> pairs() {
    List<Pair<ByteString, ByteString>> pairs = new ArrayList<>();
    for (int n = 0; n < 500; n++) {
      pairs.add(Pair.create(bytes(String.format("ingest/%03d", n)), bytes("v".repeat(n + 1))));
    }
    return pairs;
  }

  private static void checkScan(List<KvPair> found) {
    List<Pair<ByteString, ByteString>> pairs = pairs();
    check(found.size() == pairs.size(), "scan returns all pairs, got " + found.size());
    for (int n = 0; n < pairs.size(); n++) {
      check(found.get(n).getKey().equals(pairs.get(n).first), "key " + n);
      check(found.get(n).getValue().equals(pairs.get(n).second), "value " + n);
    }
  }
}
