package org.tikv.interop;

import static org.tikv.interop.Main.bytes;
import static org.tikv.interop.Main.check;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.tikv.common.exception.RawCASConflictException;
import org.tikv.kvproto.Kvrpcpb.KvPair;
import org.tikv.raw.RawKVClient;
import org.tikv.shade.com.google.protobuf.ByteString;

/** The raw API. */
final class Raw {
  static void run(RawKVClient client) {
    runInPrefix(client);
    rangesWithoutEnd(client);
  }

  /** The cases that touch only keys below "java/". */
  static void runInPrefix(RawKVClient client) {
    points(client);
    batchesAndScans(client);
    compareAndSet(client);
  }

  private static void points(RawKVClient client) {
    check(!client.get(bytes("java/absent")).isPresent(), "an absent key is absent");
    client.put(bytes("java/a"), bytes("1"));
    check(client.get(bytes("java/a")).equals(Optional.of(bytes("1"))), "read what was put");
    client.delete(bytes("java/a"));
    check(!client.get(bytes("java/a")).isPresent(), "a deleted key is absent");
  }

  private static void batchesAndScans(RawKVClient client) {
    Map<ByteString, ByteString> pairs = new HashMap<>();
    List<ByteString> keys = new ArrayList<>();
    for (int n = 0; n < 300; n++) {
      ByteString key = bytes(String.format("java/%06d", n));
      keys.add(key);
      pairs.put(key, bytes("value " + n));
    }
    client.batchPut(pairs);
    check(client.batchGet(keys).size() == 300, "batchGet returns all");
    List<KvPair> scanned = client.scan(keys.get(100), keys.get(200));
    check(scanned.size() == 100, "scan returns 100, got " + scanned.size());
    client.batchDelete(keys.subList(0, 100));
    check(client.scan(keys.get(0), bytes("java/1")).size() == 200, "100 of 300 deleted");
    client.deleteRange(keys.get(0), bytes("java/1"));
    check(client.scan(keys.get(0), bytes("java/1")).isEmpty(), "range deleted");
  }

  private static void compareAndSet(RawKVClient client) {
    ByteString key = bytes("java/cas");
    client.delete(key);
    client.compareAndSet(key, Optional.empty(), bytes("1"));
    boolean refused = false;
    try {
      client.compareAndSet(key, Optional.of(bytes("2")), bytes("3"));
    } catch (RawCASConflictException e) {
      refused = true;
    }
    check(refused, "refuse a wrong value");
    client.compareAndSet(key, Optional.of(bytes("1")), bytes("2"));
    check(client.get(key).equals(Optional.of(bytes("2"))), "set the right value");
  }

  private static void rangesWithoutEnd(RawKVClient client) {
    ByteString last = ByteString.copyFrom(new byte[] {-1, -1});
    List<ByteString> keys = List.of(bytes("y1"), bytes("y2"), bytes("z1"), last);
    keys.forEach(key -> client.put(key, bytes("java")));
    check(keysFrom(client, keys.get(0)).equals(keys), "a scan finds fewer keys than its limit");
    client.deleteRange(keys.get(1), ByteString.EMPTY);
    check(keysFrom(client, keys.get(0)).equals(keys.subList(0, 1)), "all but the first deleted");
  }

  private static List<ByteString> keysFrom(RawKVClient client, ByteString start) {
    return client.scan(start, 100).stream().map(KvPair::getKey).toList();
  }
}
