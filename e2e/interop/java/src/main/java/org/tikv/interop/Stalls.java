package org.tikv.interop;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;

/**
 * When the machine stood still for everybody: a thread syncs a file beside the servers' data again
 * and again. No server can answer while the disk, the processors or this JVM keep that waiting.
 */
final class Stalls {
  /** Between two values of {@code System.nanoTime()}. */
  record Span(long begin, long end) {
    long nanos() {
      return end - begin;
    }

    long overlap(Span other) {
      return Math.max(0, Math.min(end, other.end) - Math.max(begin, other.begin));
    }
  }

  private static final long LEAST_NANOS = 50_000_000;

  private final List<Span> seen = new ArrayList<>();
  private final Thread witness = new Thread(this::watch);
  private volatile boolean stopping;

  Stalls() {
    witness.setDaemon(true);
    witness.start();
  }

  /** Ends the watch and tells what it saw. */
  List<Span> stop() throws InterruptedException {
    stopping = true;
    witness.join();
    return seen;
  }

  private void watch() {
    Path folder = Path.of(System.getenv().getOrDefault("TMPDIR", "/tmp"));
    try (FileChannel file =
        FileChannel.open(
            Files.createTempFile(folder, "stalls-", ""),
            StandardOpenOption.WRITE,
            StandardOpenOption.DELETE_ON_CLOSE)) {
      for (long begin = System.nanoTime(), end; !stopping; begin = end) {
        Thread.sleep(5);
        file.write(ByteBuffer.allocate(4096)); // A new block, as a log takes them.
        file.force(false);
        end = System.nanoTime();
        if (end - begin >= LEAST_NANOS) {
          seen.add(new Span(begin, end));
        }
      }
    } catch (IOException | InterruptedException e) {
      System.err.println("no stall of the machine is seen from now on: " + e);
    }
  }
}
