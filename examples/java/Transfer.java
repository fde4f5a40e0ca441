import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.tikv.common.BytePairWrapper;
import org.tikv.common.ByteWrapper;
import org.tikv.common.Snapshot;
import org.tikv.common.TiConfiguration;
import org.tikv.common.TiSession;
import org.tikv.common.exception.KeyException;
import org.tikv.common.exception.TiBatchWriteException;
import org.tikv.common.util.BackOffer;
import org.tikv.common.util.ConcreteBackOffer;
import org.tikv.txn.TwoPhaseCommitter;

/** Moves 10 from alice to bob in one transaction, and prints their balances. */
public class Transfer {
  static final byte[] ALICE = "alice".getBytes(UTF_8);
  static final byte[] BOB = "bob".getBytes(UTF_8);
  static final int MAX_ATTEMPTS = 20;
  static final int BACKOFF_MS = 20_000;
  // The committer repeats a prewrite for this long before it reports a conflict.
  static final int PREWRITE_MS = 2_000;
  // The committer cannot roll back, so a failed attempt's lock stays until it expires.
  static final long LOCK_TTL_MS = 3_000;

  /** A new account holds 100. */
  static int balance(Snapshot snapshot, byte[] account) {
    byte[] value = snapshot.get(account);
    return value.length == 0 ? 100 : Integer.parseInt(new String(value, UTF_8));
  }

  static byte[] encode(int balance) {
    return Integer.toString(balance).getBytes(UTF_8);
  }

  static BackOffer backOffer(int ms) {
    return ConcreteBackOffer.newCustomBackOff(ms);
  }

  static boolean isConflict(Throwable error) {
    return error != null && (error instanceof KeyException || isConflict(error.getCause()));
  }

  /** Returns false after a conflict, which commits nothing. */
  static boolean transfer(TiSession session) throws Exception {
    Snapshot snapshot = session.createSnapshot();
    int alice = balance(snapshot, ALICE) - 10;
    int bob = balance(snapshot, BOB) + 10;
    try (var committer = new TwoPhaseCommitter(session, snapshot.getVersion(), LOCK_TTL_MS)) {
      try {
        committer.prewritePrimaryKey(backOffer(PREWRITE_MS), ALICE, encode(alice));
        committer.prewriteSecondaryKeys(
            ALICE, List.of(new BytePairWrapper(BOB, encode(bob))).iterator(), PREWRITE_MS);
      } catch (TiBatchWriteException e) {
        if (isConflict(e)) {
          return false;
        }
        throw e;
      }
      // Committing the primary key commits the transaction, even if the next call fails.
      long commitTs = session.getTimestamp().getVersion();
      committer.commitPrimaryKey(backOffer(BACKOFF_MS), ALICE, commitTs);
      committer.commitSecondaryKeys(List.of(new ByteWrapper(BOB)).iterator(), commitTs, BACKOFF_MS);
    }
    System.out.println("alice=" + alice + " bob=" + bob);
    return true;
  }

  public static void main(String[] args) {
    if (args.length != 1) {
      System.err.println("usage: Transfer PD_ADDRESS");
      System.exit(2);
    }
    TiConfiguration conf = TiConfiguration.createDefault(args[0]);
    conf.setTimeout(BACKOFF_MS); // The default is too short for a JVM that has just started.
    // System.exit, because the client's threads would keep the program alive.
    try (TiSession session = TiSession.create(conf)) {
      for (int attempt = 1; !transfer(session); attempt++) {
        if (attempt == MAX_ATTEMPTS) {
          throw new IllegalStateException("too many conflicts");
        }
        System.err.println("conflict, retrying");
        Thread.sleep(ThreadLocalRandom.current().nextInt(100));
      }
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1);
    }
    System.exit(0);
  }
}
