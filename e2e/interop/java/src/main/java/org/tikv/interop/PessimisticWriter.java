package org.tikv.interop;

import static org.tikv.interop.Main.check;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.tikv.common.TiSession;
import org.tikv.common.region.RegionManager;
import org.tikv.common.region.TiRegion;
import org.tikv.common.util.BackOffFunction.BackOffFuncType;
import org.tikv.common.util.BackOffer;
import org.tikv.kvproto.Errorpb;
import org.tikv.kvproto.Kvrpcpb.Context;
import org.tikv.kvproto.Kvrpcpb.Mutation;
import org.tikv.kvproto.Kvrpcpb.Op;
import org.tikv.kvproto.Kvrpcpb.PessimisticLockRequest;
import org.tikv.kvproto.Kvrpcpb.PessimisticLockResponse;
import org.tikv.kvproto.Kvrpcpb.PrewriteRequest;
import org.tikv.kvproto.Kvrpcpb.PrewriteResponse;
import org.tikv.kvproto.TikvGrpc;
import org.tikv.kvproto.TikvGrpc.TikvBlockingStub;
import org.tikv.shade.com.google.protobuf.ByteString;

/**
 * The first two steps of a pessimistic transaction. client-java has no API for them, so they go
 * through its gRPC stubs, channels and region cache; its TwoPhaseCommitter can then commit.
 */
final class PessimisticWriter {
  private static final long LOCK_TTL_MS = 600_000;

  /** Sends a request for keys of one region. Returns the region error, or null on success. */
  private interface Request {
    Errorpb.Error send(TikvBlockingStub stub, Context context, List<ByteString> batch);
  }

  private final TiSession session;
  private final List<ByteString> keys;
  private final long startTs;
  private final long forUpdateTs;

  /** The keys are sorted, and the first is the primary key. */
  PessimisticWriter(TiSession session, List<ByteString> keys, long startTs, long forUpdateTs) {
    this.session = session;
    this.keys = keys;
    this.startTs = startTs;
    this.forUpdateTs = forUpdateTs;
  }

  /** Locks all keys and returns the values of those that exist. */
  Map<ByteString, ByteString> lock() {
    Map<ByteString, ByteString> found = new HashMap<>();
    forEachRegion(
        (stub, context, batch) -> {
          PessimisticLockRequest.Builder request =
              PessimisticLockRequest.newBuilder()
                  .setContext(context)
                  .setPrimaryLock(keys.get(0))
                  .setStartVersion(startTs)
                  .setForUpdateTs(forUpdateTs)
                  .setLockTtl(LOCK_TTL_MS)
                  .setReturnValues(true);
          batch.forEach(key -> request.addMutationsBuilder().setOp(Op.PessimisticLock).setKey(key));
          PessimisticLockResponse response = stub.kvPessimisticLock(request.build());
          if (response.hasRegionError()) {
            return response.getRegionError();
          }
          check(response.getErrorsCount() == 0, "lock: " + response.getErrorsList());
          for (int i = 0; i < batch.size(); i++) {
            if (!response.getNotFounds(i)) {
              found.put(batch.get(i), response.getValues(i));
            }
          }
          return null;
        });
    return found;
  }

  /** Prewrites the values, and a deletion for each key that has none. */
  void prewrite(Map<ByteString, ByteString> values) {
    forEachRegion(
        (stub, context, batch) -> {
          PrewriteRequest.Builder request =
              PrewriteRequest.newBuilder()
                  .setContext(context)
                  .setPrimaryLock(keys.get(0))
                  .setStartVersion(startTs)
                  .setForUpdateTs(forUpdateTs)
                  .setLockTtl(LOCK_TTL_MS);
          for (ByteString key : batch) {
            Mutation.Builder mutation = Mutation.newBuilder().setKey(key).setOp(Op.Del);
            if (values.containsKey(key)) {
              mutation.setOp(Op.Put).setValue(values.get(key));
            }
            request.addMutations(mutation).addIsPessimisticLock(true);
          }
          PrewriteResponse response = stub.kvPrewrite(request.build());
          if (response.hasRegionError()) {
            return response.getRegionError();
          }
          check(response.getErrorsCount() == 0, "prewrite: " + response.getErrorsList());
          return null;
        });
  }

  /** Only the region errors that a split or a leader change explains lead to another attempt. */
  private void forEachRegion(Request request) {
    RegionManager regions = session.getRegionManager();
    BackOffer backOffer = Workload.backOffer();
    List<ByteString> remaining = new ArrayList<>(keys);
    while (!remaining.isEmpty()) {
      TiRegion region = regions.getRegionByKey(remaining.get(0), backOffer);
      List<ByteString> batch = remaining.stream().filter(key -> endsAfter(region, key)).toList();
      Errorpb.Error error = request.send(leaderOf(region), region.getLeaderContext(), batch);
      if (error == null) {
        remaining.removeAll(batch);
        continue;
      }
      check(
          error.hasEpochNotMatch()
              || error.hasNotLeader()
              || error.hasRegionNotFound()
              || error.hasStaleCommand(),
          "unexpected region error: " + error);
      regions.invalidateRegion(region);
      backOffer.doBackOff(BackOffFuncType.BoRegionMiss, new RuntimeException(error.toString()));
    }
  }

  /** Not TiRegion.contains, which is false for every key if the region has no end key. */
  private static boolean endsAfter(TiRegion region, ByteString key) {
    return region.getEndKey().isEmpty() || !region.isLessThan(key);
  }

  private TikvBlockingStub leaderOf(TiRegion region) {
    long storeId = region.getLeader().getStoreId();
    String address = session.getRegionManager().getStoreById(storeId).getStore().getAddress();
    return TikvGrpc.newBlockingStub(
        session.getChannelFactory().getChannel(address, session.getPDClient().getHostMapping()));
  }
}
