package org.tikv.interop;

import static org.tikv.interop.Main.bytes;
import static org.tikv.interop.Main.check;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.tikv.common.BytePairWrapper;
import org.tikv.common.ByteWrapper;
import org.tikv.common.TiSession;
import org.tikv.common.util.BackOffer;
import org.tikv.common.util.ConcreteBackOffer;
import org.tikv.kvproto.Kvrpcpb.KvPair;
import org.tikv.shade.com.google.protobuf.ByteString;
import org.tikv.txn.KVClient;
import org.tikv.txn.TwoPhaseCommitter;

/** The transactional workload that workload_test.go describes. */
final class Workload {
  private static final int KEY_COUNT = 64;
  private static final int ROUNDS = 4;
  private static final int BACKOFF_MS = 20_000;

  private final TiSession session;
  private final KVClient reader;
  private final boolean pessimistic;
  private final String prefix;
  /** The first is the primary key of every transaction. */
  private final List<ByteString> keys = new ArrayList<>();

  /** Writes through `session`, and reads through `readSession`. */
  Workload(TiSession session, TiSession readSession, String mode, String prefix) {
    check(mode.equals("optimistic") || mode.equals("pessimistic"), "unknown mode " + mode);
    this.session = session;
    this.reader = readSession.createKVClient();
    this.pessimistic = mode.equals("pessimistic");
    this.prefix = prefix;
    for (int n = 0; n < KEY_COUNT; n++) {
      keys.add(bytes(String.format("%s%03d", prefix, n)));
    }
  }

  void run() throws Exception {
    for (int round = 1; round <= ROUNDS; round++) {
      long startTs = now();
      try (TwoPhaseCommitter committer = new TwoPhaseCommitter(session, startTs)) {
        if (pessimistic) {
          prewritePessimistic(startTs, round);
        } else {
          prewriteOptimistic(committer, startTs, round);
        }
        requestSplit();
        commit(committer);
      }
      checkReads(now(), round);
      checkReads(startTs, round - 1);
    }
  }

  static BackOffer backOffer() {
    return ConcreteBackOffer.newCustomBackOff(BACKOFF_MS);
  }

  /** Waits for the previous split and asks for the next, which then races with the caller. */
  private static void requestSplit() throws IOException {
    check(System.in.read() == '\n', "standard input holds an empty line");
    System.out.println("split");
  }

  private long now() {
    return session.getTimestamp().getVersion();
  }

  /** What the keys hold after the round; round 0 is the empty start. */
  private Map<ByteString, ByteString> contents(int round) {
    Map<ByteString, ByteString> pairs = new HashMap<>();
    for (int n = 0; n < KEY_COUNT; n++) {
      if (round > 0 && (n + round) % 7 != 0) {
        String unit = keys.get(n).toStringUtf8() + "@" + round + ";";
        pairs.put(keys.get(n), bytes(unit.repeat(n % 4 == 0 ? 1 : 1000 / unit.length())));
      }
    }
    return pairs;
  }

  private void prewriteOptimistic(TwoPhaseCommitter committer, long startTs, int round)
      throws IOException {
    requestSplit();
    expect("read", toMap(reader.batchGet(backOffer(), keys, startTs)), round - 1);
    requestSplit();
    Map<ByteString, ByteString> values = contents(round);
    List<BytePairWrapper> pairs = new ArrayList<>();
    for (ByteString key : keys) {
      ByteString value = values.getOrDefault(key, ByteString.EMPTY); // Empty means delete.
      pairs.add(new BytePairWrapper(key.toByteArray(), value.toByteArray()));
    }
    BytePairWrapper primary = pairs.remove(0);
    committer.prewritePrimaryKey(backOffer(), primary.getKey(), primary.getValue());
    committer.prewriteSecondaryKeys(primary.getKey(), pairs.iterator(), BACKOFF_MS);
  }

  private void prewritePessimistic(long startTs, int round) throws IOException {
    PessimisticWriter writer = new PessimisticWriter(session, keys, startTs, now());
    requestSplit();
    expect("locking read", writer.lock(), round - 1);
    requestSplit();
    writer.prewrite(contents(round));
  }

  private void commit(TwoPhaseCommitter committer) {
    long commitTs = now();
    committer.commitPrimaryKey(backOffer(), keys.get(0).toByteArray(), commitTs);
    committer.commitSecondaryKeys(
        keys.stream().skip(1).map(key -> new ByteWrapper(key.toByteArray())).iterator(),
        commitTs,
        BACKOFF_MS);
  }

  /** Checks that every kind of read at the timestamp sees the outcome of the round. */
  private void checkReads(long timestamp, int round) {
    expect("batch get", toMap(reader.batchGet(backOffer(), keys, timestamp)), round);
    expect("scan", toMap(reader.scan(bytes(prefix), bytes(prefix + "~"), timestamp)), round);
    Map<ByteString, ByteString> values = contents(round);
    for (int n = 0; n < KEY_COUNT; n += 9) {
      ByteString want = values.getOrDefault(keys.get(n), ByteString.EMPTY);
      check(reader.get(keys.get(n), timestamp).equals(want), "get of key " + n + ", round " + round);
    }
  }

  private void expect(String what, Map<ByteString, ByteString> got, int round) {
    if (!got.equals(contents(round))) {
      throw new AssertionError(what + " does not see round " + round + ": " + got);
    }
  }

  private static Map<ByteString, ByteString> toMap(List<KvPair> pairs) {
    return pairs.stream().collect(Collectors.toMap(KvPair::getKey, KvPair::getValue));
  }
}
