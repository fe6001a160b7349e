import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** Latencies that several threads add to. */
final class Samples {
    private final List<Long> nanos = new ArrayList<>();

    synchronized void add(long latencyNanos) {
        nanos.add(latencyNanos);
    }

    synchronized double percentileMs(double fraction) {
        if (nanos.isEmpty()) throw new IllegalStateException("no latency was measured");
        Collections.sort(nanos);
        return nanos.get((int) Math.ceil(fraction * nanos.size()) - 1) / 1e6;
    }
}
