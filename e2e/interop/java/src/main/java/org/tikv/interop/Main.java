package org.tikv.interop;

import org.tikv.common.TiConfiguration;
import org.tikv.common.TiSession;
import org.tikv.shade.com.google.protobuf.ByteString;

/**
 * client-java, unmodified, against a cluster.
 *
 * <pre>
 * Main raw|raw-prefix|raw-calls|txn-calls PD_ADDRESS v1|v2
 * Main transactions PD_ADDRESS v1 optimistic|pessimistic|follower-reads PREFIX
 * Main raw-ingest|txn-ingest PD_ADDRESS v1|v2
 * Main deadlines PD_ADDRESS v1 LATE_CALLS_PER_1000
 * </pre>
 *
 * The environment may have TIKV_TLS=CA,CERT,KEY.
 */
public final class Main {
  private static final int PATIENT_MS = 30_000;

  static ByteString bytes(String s) {
    return ByteString.copyFromUtf8(s);
  }

  static void check(boolean holds, String what) {
    if (!holds) {
      throw new AssertionError(what);
    }
  }

  private static TiConfiguration configure(String test, String pd, String api) {
    TiConfiguration conf =
        test.equals("transactions") || test.startsWith("txn-")
            ? TiConfiguration.createDefault(pd)
            : TiConfiguration.createRawDefault(pd);
    conf.setEnableAtomicForCAS(true);
    if (api.equals("v2")) {
      conf.setApiVersion(TiConfiguration.ApiVersion.V2);
    }
    if (System.getenv("TIKV_TLS") != null) {
      String[] files = System.getenv("TIKV_TLS").split(",");
      conf.setTlsEnable(true);
      conf.setTrustCertCollectionFile(files[0]);
      conf.setKeyCertChainFile(files[1]);
      conf.setKeyFile(files[2]);
      // The warm-up reads and writes the empty key, which lies in a keyspace but below no prefix.
      conf.setWarmUpEnable(api.equals("v2"));
    }
    if (!test.equals("deadlines")) { // In the other tests a slow machine is no failure.
      conf.setTimeout(PATIENT_MS);
      conf.setGrpcHealthCheckTimeout(PATIENT_MS);
      conf.setRawKVReadTimeoutInMS(PATIENT_MS);
      conf.setRawKVWriteTimeoutInMS(PATIENT_MS);
      conf.setRawKVBatchReadTimeoutInMS(PATIENT_MS);
      conf.setRawKVBatchWriteTimeoutInMS(PATIENT_MS);
      conf.setRawKVScanTimeoutInMS(PATIENT_MS);
      conf.setRawKVCleanTimeoutInMS(PATIENT_MS);
    }
    return conf;
  }

  private static void runTransactions(TiSession session, String[] args) throws Exception {
    if (!args[3].equals("follower-reads")) {
      new Workload(session, session, args[3], args[4]).run();
      return;
    }
    TiConfiguration conf = configure(args[0], args[1], args[2]);
    conf.setReplicaRead(TiConfiguration.ReplicaRead.FOLLOWER);
    try (TiSession followers = TiSession.create(conf)) {
      new Workload(session, followers, "optimistic", args[4]).run();
    }
  }

  public static void main(String[] args) {
    // System.exit, because the client's threads would keep the program alive.
    try (TiSession session = TiSession.create(configure(args[0], args[1], args[2]))) {
      switch (args[0]) {
        case "raw" -> Raw.run(session.createRawClient());
        case "raw-prefix" -> Raw.runInPrefix(session.createRawClient());
        case "raw-calls" -> Calls.raw(session.createRawClient());
        case "txn-calls" -> Calls.transactional(session);
        case "transactions" -> runTransactions(session, args);
        case "raw-ingest" -> Ingest.raw(session);
        case "txn-ingest" -> Ingest.transactional(session);
        case "deadlines" -> Deadlines.run(session.createRawClient(), Integer.parseInt(args[3]));
        default -> throw new IllegalArgumentException("unknown test " + args[0]);
      }
    } catch (Exception | AssertionError e) {
      e.printStackTrace();
      System.exit(1);
    }
    System.exit(0);
  }
}
