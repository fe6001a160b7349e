package suite;

import java.util.Optional;

/** A diverted call of a method. `self` is null if the method is static. */
public record Call(Object self, String name, Object[] args, Class<?> returnType) {
    /** The result that lets the original method run. */
    public static final Object PROCEED = new Object();

    /** Java's or Scala's optional value, whichever the method returns. */
    Object optional(Object value) {
        return returnType == Optional.class ? Optional.ofNullable(value) : scala.Option.apply(value);
    }
}
