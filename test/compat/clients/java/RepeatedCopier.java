import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.tools.TransactionalMessageCopier;

/** Kafka's TransactionalMessageCopier ends when it has copied what was there at its start. This runs it again until it is killed. */
public final class RepeatedCopier {
    private RepeatedCopier() {}

    public static void main(String[] args) throws Exception {
        Exit.setExitProcedure((code, message) -> {
            if (code != 0) Runtime.getRuntime().halt(code);
        });
        while (true) {
            TransactionalMessageCopier.main(args);
            Thread.sleep(100);
        }
    }
}
