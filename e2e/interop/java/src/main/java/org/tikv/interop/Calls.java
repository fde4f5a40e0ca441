package org.tikv.interop;

import static org.tikv.interop.Main.bytes;
import static org.tikv.interop.Workload.backOffer;

import java.util.Arrays;
import java.util.Scanner;
import org.tikv.common.TiSession;
import org.tikv.common.util.BackOffer;
import org.tikv.common.util.ConcreteBackOffer;
import org.tikv.raw.RawKVClient;
import org.tikv.shade.com.google.protobuf.ByteString;
import org.tikv.txn.KVClient;
import org.tikv.txn.TwoPhaseCommitter;

/** The dialogue that refusals_test.go describes. */
final class Calls {
  private interface Handler {
    int call(String verb, ByteString key, ByteString end) throws Exception;
  }

  static void raw(RawKVClient client) {
    answer(
        (verb, key, end) ->
            switch (verb) {
              case "get" -> client.get(key).isPresent() ? 1 : 0;
              case "batch-get" -> client.batchGet(Arrays.asList(key)).size();
              case "scan" -> client.scan(key, end, 100).size();
              case "put" -> {
                client.put(key, bytes("java"));
                yield 1;
              }
              default -> throw new AssertionError("unknown verb " + verb);
            });
  }

  static void transactional(TiSession session) {
    KVClient client = session.createKVClient();
    answer(
        (verb, key, end) -> {
          long now = session.getTimestamp().getVersion();
          return switch (verb) {
            case "get" -> client.get(key, now).isEmpty() ? 0 : 1;
            case "batch-get" -> client.batchGet(backOffer(), Arrays.asList(key), now).size();
            case "scan" -> client.scan(key, end, now).size();
            case "put" -> commit(session, key.toByteArray(), now);
            default -> throw new AssertionError("unknown verb " + verb);
          };
        });
  }

  private static int commit(TiSession session, byte[] key, long startTs) throws Exception {
    try (TwoPhaseCommitter committer = new TwoPhaseCommitter(session, startTs)) {
      // The committer retries every error of a store for as long as it may.
      BackOffer brief = ConcreteBackOffer.newCustomBackOff(3_000);
      committer.prewritePrimaryKey(brief, key, bytes("java").toByteArray());
      committer.commitPrimaryKey(backOffer(), key, session.getTimestamp().getVersion());
    }
    return 1;
  }

  private static void answer(Handler handler) {
    for (Scanner lines = new Scanner(System.in); lines.hasNextLine(); ) {
      String[] words = lines.nextLine().split(" ");
      ByteString end = words.length > 2 ? bytes(words[2]) : ByteString.EMPTY;
      try {
        System.out.println("ok " + handler.call(words[0], bytes(words[1]), end));
      } catch (Exception e) {
        System.out.println("error " + withCauses(e).replace('\n', ' '));
      }
    }
  }

  private static String withCauses(Throwable e) {
    return e.getCause() == null ? e.toString() : e + ": " + withCauses(e.getCause());
  }
}
