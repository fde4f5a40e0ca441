package org.tikv.interop;

import static org.tikv.interop.Main.bytes;
import static org.tikv.interop.Main.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.tikv.interop.Stalls.Span;
import org.tikv.raw.RawKVClient;
import org.tikv.shade.com.google.protobuf.ByteString;

/** The client's default deadlines: 200 ms per call, 100 ms for a health check. */
final class Deadlines {
  private static final long DEADLINE_NANOS = 200_000_000;

  private static Span timed(Runnable call) {
    long begin = System.nanoTime();
    call.run();
    return new Span(begin, System.nanoTime());
  }

  /**
   * Many calls under the client's own deadlines. It repeats a call that missed its 200 ms, so time
   * tells, less that in which the machine stood still: `late` of 1000 may take longer, none may fail.
   */
  static void run(RawKVClient client, int late) throws InterruptedException {
    final int count = 4000;
    Stalls witness = new Stalls();
    List<Span> calls = new ArrayList<>();
    for (int n = 0; n < count / 2; n++) {
      ByteString key = bytes("java/deadline/" + n % 100);
      ByteString value = bytes("value " + n);
      calls.add(timed(() -> client.put(key, value)));
      calls.add(timed(() -> check(client.get(key).equals(Optional.of(value)), "read own write")));
    }
    List<Span> stalls = witness.stop();
    long whole = calls.get(count - 1).end() - calls.get(0).begin();
    check(
        stalls.stream().mapToLong(Span::nanos).sum() < whole / 2,
        "the machine stood still for half of the time: deadlines tell nothing of the servers");
    calls.sort(Comparator.comparingLong(Span::nanos));
    System.out.printf(
        "%d calls: p50 %.1f ms, p99 %.1f ms, longest %.1f ms%n",
        count, calls.get(count / 2).nanos() / 1e6, calls.get(count * 99 / 100).nanos() / 1e6,
        calls.get(count - 1).nanos() / 1e6);
    int missed = 0;
    for (Span call : calls) {
      if (call.nanos() >= DEADLINE_NANOS) {
        long stalled = stalls.stream().mapToLong(call::overlap).sum();
        System.out.printf(
            "a call took %.0f ms, of which the machine stood still for %.0f%n",
            call.nanos() / 1e6, stalled / 1e6);
        missed += call.nanos() - stalled >= DEADLINE_NANOS ? 1 : 0;
      }
    }
    check(missed * 1000 <= late * count, missed + " calls missed their 200 ms");
  }
}
