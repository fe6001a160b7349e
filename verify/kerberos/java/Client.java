import com.sun.security.auth.module.Krb5LoginModule;
import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.ExecutionException;
import javax.security.auth.Subject;
import javax.security.auth.kerberos.KerberosTicket;
import javax.security.sasl.*;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.security.kerberos.*;

/** Reads commands, whose words are separated by tabs, and prints a line for each. */
public class Client {
    /** The tickets of each principal. */
    private static final Map<String, Subject> SUBJECTS = new HashMap<>();
    /** What the latest login has sent. */
    private static final List<byte[]> SENT = new ArrayList<>();

    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        System.setOut(System.err);
        for (String line; (line = in.readLine()) != null; ) out.println(obey(line.split("\t")));
    }

    private static String obey(String[] words) throws Exception {
        try {
            return switch (words[0]) {
                case "whoami" -> whoami(words[1], words[2]);
                case "kinit" -> kinit(words[1], words[2]);
                case "ignore-expiry" -> ignoreExpiry(SUBJECTS.get(words[1]));
                case "login" -> login(words[1], words[2], words[3], words[4]);
                case "replay" -> replay(words[1]);
                case "short-name" -> shortName(words[1], words[2], words[3]);
                default -> throw new IllegalArgumentException(words[0]);
            };
        } catch (SaslAuthenticationException refusal) {
            return "refused";
        } catch (EOFException closure) {
            return "closed";
        }
    }

    /** Uses Kafka's own client. The owner of a new delegation token shows the name that the server gives the user. */
    private static String whoami(String port, String jaas) throws Exception {
        try (Admin admin = Admin.create(Map.of(
                "bootstrap.servers", "localhost:" + port, "security.protocol", "SASL_PLAINTEXT",
                "sasl.kerberos.service.name", "kafka", "sasl.jaas.config", jaas, "enable.metrics.push", "false",
                "request.timeout.ms", "10000", "default.api.timeout.ms", "10000"))) {
            return admin.createDelegationToken().delegationToken().get().tokenInfo().owner().toString();
        } catch (ExecutionException failure) {
            return failure.getCause().getClass().getSimpleName();
        }
    }

    private static String kinit(String principal, String keytab) throws Exception {
        var module = new Krb5LoginModule();
        SUBJECTS.put(principal, new Subject());
        var options = Map.of("useKeyTab", "true", "keyTab", keytab, "principal", principal, "doNotPrompt", "true");
        module.initialize(SUBJECTS.get(principal), null, new HashMap<>(), options);
        module.login();
        module.commit();
        return "done";
    }

    /** Java would not send an expired ticket. This changes only its own note of the expiry, as a slow clock would. */
    private static String ignoreExpiry(Subject subject) {
        for (var ticket : subject.getPrivateCredentials(KerberosTicket.class)) {
            subject.getPrivateCredentials().remove(ticket);
            subject.getPrivateCredentials().add(new KerberosTicket(
                ticket.getEncoded(), ticket.getClient(), ticket.getServer(), ticket.getSessionKey().getEncoded(),
                ticket.getSessionKeyType(), ticket.getFlags(), ticket.getAuthTime(), ticket.getStartTime(),
                new Date(System.currentTimeMillis() + 3_600_000), ticket.getRenewTill(), null));
        }
        return "done";
    }

    /** Logs in with the JDK's SASL client. `manner` may contain mutual, raw, abandon, damage-first and damage-last. */
    private static String login(String port, String principal, String service, String manner) throws Exception {
        Subject subject = SUBJECTS.get(principal);
        var options = Map.of(Sasl.SERVER_AUTH, String.valueOf(manner.contains("mutual")));
        SaslClient sasl = Sasl.createSaslClient(new String[] {"GSSAPI"}, null, service, "localhost", options, null);
        SENT.clear();
        try (var wire = new Wire(port, manner.contains("raw"))) {
            for (byte[] received = {}; !sasl.isComplete(); ) {
                byte[] challenge = received;
                byte[] token = Subject.callAs(subject, () -> sasl.evaluateChallenge(challenge));
                if (token == null) token = new byte[0];
                if (manner.contains(sasl.isComplete() ? "damage-last" : "damage-first")) token[token.length - 1] ^= 1;
                SENT.add(token);
                received = wire.authenticate(token, sasl.isComplete());
                if (manner.contains("abandon")) return "abandoned";
            }
            wire.requestMetadata();
            return "served";
        }
    }

    private static String replay(String port) throws Exception {
        try (var wire = new Wire(port, false)) {
            for (byte[] token : SENT) wire.authenticate(token, false);
            wire.requestMetadata();
            return "served";
        }
    }

    private static String shortName(String realm, String rules, String principal) {
        var namer = KerberosShortNamer.fromUnparsedRules(realm, List.of(rules.split(",")));
        try {
            return namer.shortName(KerberosName.parse(principal));
        } catch (IOException | IllegalArgumentException noName) {
            return "";
        }
    }
}
