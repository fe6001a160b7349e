package suite;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.StackWalker.StackFrame;
import java.util.stream.IntStream;
import javassist.bytecode.*;

/** Tells whether a caller expects the current comparison to fail, or would repeat it. Such a comparison must throw as usual. */
final class Retries {
    private static final String REPEATING_METHODS = "(?i)retry.*|wait(For|Until).*|tryUntil.*|assertThrows|(send|consume).*Records.*";

    static boolean isInsideOne() {
        return StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE)
            .walk(frames -> frames.anyMatch(frame -> frame.getMethodName().matches(REPEATING_METHODS) || catchesAssertions(frame)));
    }

    /** Scala inlines Kafka's retry loops into the tests, where only their exception handlers show them. */
    private static boolean catchesAssertions(StackFrame frame) {
        if (!frame.getClassName().contains("kafka.")) return false;
        ClassFile type = classFileOf(frame.getDeclaringClass());
        int at = frame.getByteCodeIndex();
        return type.getMethods().stream()
            .filter(method -> method.getName().equals(frame.getMethodName()) && method.getDescriptor().equals(frame.getDescriptor()))
            .map(method -> method.getCodeAttribute().getExceptionTable())
            .anyMatch(handlers -> IntStream.range(0, handlers.size())
                .filter(i -> handlers.startPc(i) <= at && at < handlers.endPc(i) && handlers.catchType(i) != 0)
                .anyMatch(i -> type.getConstPool().getClassInfo(handlers.catchType(i)).contains(".Assertion")));
    }

    private static ClassFile classFileOf(Class<?> type) {
        try (var input = type.getResourceAsStream("/" + type.getName().replace('.', '/') + ".class")) {
            return new ClassFile(new DataInputStream(new BufferedInputStream(input)));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }
}
