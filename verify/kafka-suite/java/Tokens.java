package suite;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.*;
import java.security.interfaces.RSAPublicKey;
import java.util.*;
import org.apache.kafka.common.security.auth.KafkaPrincipal;

/** An identity provider for OAUTHBEARER. Kafka's tests use unsigned tokens, which Chronik refuses, so it signs their claims. */
final class Tokens {
    static final String GROUPS_CLAIM = "groups";
    private static final long LIFETIME_SECONDS = 24 * 3600;
    private static final Map<KafkaPrincipal, String> ISSUED = new HashMap<>();
    private static KeyPair keys;
    private static Path jwks;

    static KeyPair newKeyPair() throws GeneralSecurityException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
        generator.initialize(2048);
        return generator.generateKeyPair();
    }

    private static synchronized KeyPair keys() throws GeneralSecurityException {
        if (keys == null) keys = newKeyPair();
        return keys;
    }

    static synchronized String jwksUrl() throws Exception {
        if (jwks == null) {
            RSAPublicKey key = (RSAPublicKey) keys().getPublic();
            var jwk = Map.of("kty", "RSA", "kid", Node.SUITE, "n", encode(key.getModulus()), "e", encode(key.getPublicExponent()));
            jwks = Files.write(Files.createTempFile("jwks", ".json"), Host.JSON.writeValueAsBytes(Map.of("keys", List.of(jwk))));
        }
        return jwks.toUri().toString();
    }

    /** A principal of the type Group becomes a user whose only group it is. */
    static synchronized String of(KafkaPrincipal principal) throws Exception {
        if (!ISSUED.containsKey(principal)) {
            boolean isUser = principal.getPrincipalType().equals(KafkaPrincipal.USER_TYPE);
            long now = System.currentTimeMillis() / 1000;
            ISSUED.put(principal, sign(Map.of(
                "sub", isUser ? principal.getName() : "member-of-" + principal.getName(),
                GROUPS_CLAIM, isUser ? List.of() : List.of(principal.getName()),
                "iat", now,
                "exp", now + LIFETIME_SECONDS)));
        }
        return ISSUED.get(principal);
    }

    static String sign(Map<String, Object> given) throws Exception {
        Map<String, Object> claims = new HashMap<>(Map.of("iss", Node.SUITE, "aud", Node.SUITE));
        claims.putAll(given);
        var header = Map.of("alg", "RS256", "kid", Node.SUITE);
        String signed = encode(Host.JSON.writeValueAsBytes(header)) + "." + encode(Host.JSON.writeValueAsBytes(claims));
        Signature signature = Signature.getInstance("SHA256withRSA");
        signature.initSign(keys().getPrivate());
        signature.update(signed.getBytes(UTF_8));
        return signed + "." + encode(signature.sign());
    }

    /** Without the sign byte. */
    private static String encode(BigInteger number) {
        byte[] bytes = number.toByteArray();
        return encode(Arrays.copyOfRange(bytes, bytes[0] == 0 ? 1 : 0, bytes.length));
    }

    private static String encode(byte[] bytes) {
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    }
}
