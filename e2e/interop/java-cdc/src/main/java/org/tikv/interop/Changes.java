package org.tikv.interop;

import org.tikv.cdc.CDCClient;
import org.tikv.common.TiConfiguration;
import org.tikv.common.TiSession;
import org.tikv.kvproto.Cdcpb.Event.Row;
import org.tikv.kvproto.Coprocessor.KeyRange;
import org.tikv.shade.com.google.protobuf.ByteString;

/**
 * Prints what client-java's unmodified consumer receives, until it is killed.
 *
 * <pre>
 * Changes PD_ADDRESS START_KEY END_KEY START_TS
 * </pre>
 */
public final class Changes {
  private static final int PATIENT_MS = 30_000;

  private static void follow(CDCClient client) throws InterruptedException {
    long printed = client.getMinResolvedTs();
    while (true) {
      Row row = client.get();
      if (row != null) {
        System.out.printf(
            "row %s %s %s=%s%n",
            row.getType(),
            row.getOpType(),
            row.getKey().toStringUtf8(),
            row.getValue().toStringUtf8());
      } else if (client.getMinResolvedTs() > printed) {
        printed = client.getMinResolvedTs();
        System.out.println("resolved " + printed);
      } else {
        Thread.sleep(10);
      }
    }
  }

  public static void main(String[] args) {
    TiConfiguration conf = TiConfiguration.createDefault(args[0]);
    conf.setTimeout(PATIENT_MS);
    conf.setGrpcHealthCheckTimeout(PATIENT_MS);
    KeyRange range =
        KeyRange.newBuilder()
            .setStart(ByteString.copyFromUtf8(args[1]))
            .setEnd(ByteString.copyFromUtf8(args[2]))
            .build();
    try (TiSession session = TiSession.create(conf);
        CDCClient client = new CDCClient(session, range)) {
      client.start(Long.parseLong(args[3]));
      follow(client);
    } catch (Exception e) {
      e.printStackTrace();
    }
    System.exit(1); // The client's threads would keep the program alive.
  }
}
