package suite;

import java.lang.reflect.*;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javassist.util.proxy.Proxy;
import javassist.util.proxy.ProxyFactory;
import org.objenesis.ObjenesisHelper;

/** Makes an object of one of Kafka's types without running its constructor, and answers its methods with a function. */
final class StandIn {
    /** The answer to a question that no client could ask. The test then does not apply. */
    static final Object INTERNAL = new Object();
    private static final Map<Class<?>, Class<?>> SUBCLASSES = new ConcurrentHashMap<>();

    interface Answers {
        Object to(Call call, Method method) throws Exception;
    }

    static Object of(Class<?> type, Answers answers) {
        if (Modifier.isFinal(type.getModifiers())) throw Outcome.inapplicable("internals", type.getSimpleName());
        Proxy standIn = (Proxy) ObjenesisHelper.newInstance(SUBCLASSES.computeIfAbsent(type, StandIn::subclassOf));
        standIn.setHandler((self, method, original, args) -> {
            if (method.getName().equals("toString")) return type.getSimpleName();
            Object answer = answers.to(new Call(self, method.getName(), args, method.getReturnType()), method);
            if (answer == INTERNAL) throw Outcome.inapplicable("internals", type.getSimpleName() + "." + method.getName());
            return answer;
        });
        return standIn;
    }

    /** The last type argument of the method's result: what an optional value or a map holds. */
    static Class<?> elementTypeOf(Method method) {
        Type[] arguments = ((ParameterizedType) method.getGenericReturnType()).getActualTypeArguments();
        return (Class<?>) arguments[arguments.length - 1];
    }

    private static Class<?> subclassOf(Class<?> type) {
        ProxyFactory factory = new ProxyFactory();
        if (type.isInterface()) factory.setInterfaces(new Class<?>[] {type});
        else factory.setSuperclass(type);
        // Scala's default arguments are methods too.
        factory.setFilter(method -> method.getDeclaringClass() != Object.class && !method.getName().contains("$default$"));
        return factory.createClass();
    }
}
