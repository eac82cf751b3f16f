import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.List;
import java.util.Scanner;
import javax.crypto.spec.SecretKeySpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.utils.Utils;

/** Makes truststores of the certificates in its arguments. Then it tries each client file that its input names. */
public class TryFiles {
  public static void main(String[] names) throws Exception {
    for (String name : names) for (String kind : List.of("jks", "p12", "odd")) store(name, kind);
    for (Scanner paths = new Scanner(System.in); paths.hasNextLine(); ) System.out.println(outcome(paths.nextLine()));
  }

  /** An odd store also has a secret key, and a line end after it. */
  static void store(String name, String kind) throws Exception {
    char[] password = "hunter2".toCharArray();
    KeyStore store = KeyStore.getInstance(kind.equals("jks") ? "JKS" : "PKCS12");
    store.load(null, null);
    try (var in = new FileInputStream(name + ".crt"); var out = new FileOutputStream(name + "." + kind)) {
      store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(in));
      if (kind.equals("odd")) store.setKeyEntry("secret", new SecretKeySpec(new byte[16], "AES"), password, null);
      store.store(out, password);
      if (kind.equals("odd")) out.write('\n');
    }
  }

  static String outcome(String path) {
    Admin admin = null;
    try {
      admin = Admin.create(Utils.loadProps(path));
      admin.describeCluster().clusterId().get();
      return "connects";
    } catch (Exception thrown) {
      StringBuilder causes = new StringBuilder();
      for (Throwable cause = thrown; cause != null; cause = cause.getCause()) causes.append(cause);
      return causes.toString().replace('\n', ' ');
    } finally {
      if (admin != null) admin.close(Duration.ZERO);
    }
  }
}
