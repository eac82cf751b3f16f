/**
 * A second listener for a test's Kafka broker, which takes only users with a password, over TLS. `KAFKA_USER` may log in by
 * PLAIN; users for SCRAM are made by the official client (`createUser`).
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

export const KAFKA_USER = 'alice';
export const KAFKA_PASSWORD = 'pass-word%/@';

export interface SecureListener {
  /** Lines of `server.properties`. */
  readonly settings: readonly string[];
  readonly ca: string;
}

/** Describes a listener called SECURE. Its certificate, for localhost, is made in `folder`. */
export function secureListener(folder: string): SecureListener {
  const [store, ca] = [join(folder, 'broker.p12'), join(folder, 'ca.pem')];
  const own = ['-alias', 'broker', '-keystore', store, '-storepass', 'changeit'];
  const names = ['-dname', 'CN=localhost', '-ext', 'san=dns:localhost'];
  keytool(['-genkeypair', '-keyalg', 'EC', '-validity', '2', '-storetype', 'PKCS12', ...names, ...own]);
  keytool(['-exportcert', '-rfc', '-file', ca, ...own]);
  const modules = 'org.apache.kafka.common.security';
  const settings = [
    'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
    `plain.sasl.jaas.config=${modules}.plain.PlainLoginModule required user_${KAFKA_USER}="${KAFKA_PASSWORD}";`,
    `scram-sha-256.sasl.jaas.config=${modules}.scram.ScramLoginModule required;`,
    `scram-sha-512.sasl.jaas.config=${modules}.scram.ScramLoginModule required;`,
    `ssl.keystore.location=${store}`,
    'ssl.keystore.password=changeit',
    'ssl.keystore.type=PKCS12',
  ];
  return { settings: settings.map((setting) => `listener.name.secure.${setting}`), ca };
}

function keytool(parameters: readonly string[]): void {
  const { status, stdout, stderr, error } = spawnSync('keytool', parameters, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`keytool failed: ${error?.message ?? stdout + stderr}`);
}
