/**
 * Installs the missing programs with apt, as root or through sudo. If that is not possible, it says what to install.
 * The machine is a parameter, so that tests can try every case without installing anything.
 */
import {
  GO_MINOR_MIN,
  IGGY_PYTHON_VERSION,
  JAVA_VERSION_MIN,
  MAVEN_MINOR_MIN,
  PYTHON_MINOR_MIN,
} from '../support/installed.js';

/** A failure that the user can fix. It is printed without a stack trace. */
export class SetupError extends Error {}

export type Program = keyof typeof PROGRAMS;

export interface Machine {
  readonly isRoot: boolean;
  readonly hasCommand: (name: string) => boolean;
  /** True if apt knows the package. */
  readonly offersPackage: (name: string) => boolean;
  /** True if the Go that apt would install is new enough. */
  readonly offersNewGo: () => boolean;
  readonly missingPrograms: () => Program[];
  readonly say: (text: string) => void;
  /** Runs a command and returns whether it succeeded. */
  readonly run: (command: readonly string[]) => boolean;
}

const PROGRAMS = {
  postgres: {
    what: 'the PostgreSQL server (initdb or pg_config on PATH)',
    apt: 'postgresql',
    dnf: 'postgresql-server',
    macos: 'brew install postgresql@17 && brew link --force postgresql@17',
  },
  pgbouncer: { what: 'PgBouncer', apt: 'pgbouncer', dnf: 'pgbouncer', macos: 'brew install pgbouncer' },
  jdk: {
    what: `a JDK of version ${JAVA_VERSION_MIN} or later (the first java on PATH; see https://adoptium.net)`,
    apt: 'default-jdk-headless',
    dnf: 'java-latest-openjdk-devel',
    macos: 'brew install --cask temurin',
  },
  maven: {
    what: `Maven 3.${MAVEN_MINOR_MIN} or later, to fetch Kafka (mvn on PATH; see https://maven.apache.org/install)`,
    apt: 'maven',
    dnf: 'maven',
    macos: 'brew install maven',
  },
  pip: {
    what: `Python 3.${PYTHON_MINOR_MIN} or later with pip (python3 on PATH; see https://www.python.org/downloads/)`,
    apt: 'python3-pip',
    dnf: 'python3-pip',
    macos: 'brew install python',
  },
  go: {
    what: `Go 1.${GO_MINOR_MIN} or later, to build Kafka clients (go on PATH; see https://go.dev/dl/)`,
    apt: 'golang-go',
    dnf: 'golang',
    macos: 'brew install go',
  },
  chromium: {
    what: 'Chromium or Chrome, for the console (chromium on PATH, or its path in CHROMIUM)',
    apt: 'chromium',
    dnf: 'chromium',
    macos: 'brew install --cask google-chrome',
  },
  kcat: { what: 'kcat', apt: 'kcat', dnf: 'kcat', macos: 'brew install kcat' },
  tools: {
    what: 'curl, jq and openssl, for the examples in the docs',
    apt: 'curl jq openssl',
    dnf: 'curl jq openssl',
    macos: 'brew install curl jq openssl',
  },
  prometheus: {
    what: 'Prometheus and promtool, for the alerts and the dashboard',
    apt: 'prometheus',
    dnf: 'golang-github-prometheus',
    macos: 'brew install prometheus',
  },
  'prometheus-node-exporter': {
    what: "Prometheus's node exporter, for the alert on a view's matches",
    apt: 'prometheus-node-exporter',
    dnf: 'node-exporter',
    macos: 'brew install node_exporter',
  },
  nssWrapper: {
    what: 'nss_wrapper, which gives Kafka clients a hosts file of their own',
    apt: 'libnss-wrapper',
    dnf: 'nss_wrapper',
    macos: undefined,
  },
  haproxy: { what: 'HAProxy 2.6 or later', apt: 'haproxy', dnf: 'haproxy', macos: undefined },
  nginx: { what: 'nginx 1.19.5 or later', apt: 'nginx', dnf: 'nginx', macos: undefined },
  buildah: {
    what: 'Buildah, newuidmap and ip, to build and run the image',
    apt: 'buildah uidmap iproute2',
    dnf: 'buildah shadow-utils iproute',
    macos: undefined,
  },
  systemd: { what: 'systemd-analyze, to check the unit', apt: 'systemd', dnf: 'systemd', macos: undefined },
  helm: {
    what: 'Helm (helm on PATH; see https://helm.sh/docs/intro/install/), or micromamba to fetch it',
    apt: undefined,
    dnf: 'helm',
    macos: 'brew install helm',
  },
  micromamba: {
    what:
      `micromamba, to fetch python${IGGY_PYTHON_VERSION} and helm if PATH lacks them, and the release suite's ` +
      'Kubernetes (see https://mamba.readthedocs.io)',
    apt: undefined,
    dnf: 'micromamba',
    macos: 'brew install micromamba',
  },
};

/** Packages that are preferred if apt has them. */
const PREFERRED: Partial<Record<Program, string>> = {
  // A distribution's default JDK is often older.
  jdk: `openjdk-${JAVA_VERSION_MIN}-jdk-headless`,
  // It opens a page with a third of the whole browser's CPU time.
  chromium: 'chromium-headless-shell',
};
const APT_INSTALL = ['env', 'DEBIAN_FRONTEND=noninteractive', 'apt-get', 'install', '-qq', '--no-install-recommends'];
/** apt starts these for the whole machine. Each has one name as a package, a command and a service. */
const SERVERS = ['prometheus', 'prometheus-node-exporter', 'haproxy', 'nginx'] as const;
const CLUSTER_SETTINGS = '/etc/postgresql-common/createcluster.conf';

/** Returns once nothing is missing. Throws a `SetupError` with advice otherwise. */
export function installPrograms(machine: Machine): void {
  const missing = machine.missingPrograms();
  if (missing.length === 0) return;
  if (!machine.hasCommand('apt-get')) throw advice(machine, 'Automatic installation needs apt (Debian or Ubuntu).');
  if (!machine.isRoot && !machine.hasCommand('sudo'))
    throw advice(machine, 'Automatic installation needs root or sudo.');

  const asRoot = (...command: string[]): boolean => machine.run(machine.isRoot ? command : ['sudo', ...command]);
  const mustRun = (...command: string[]): void => {
    if (!asRoot(...command)) throw advice(machine, `This command failed: ${command.join(' ')}`);
  };
  machine.say(`Installing what the tests need:\n${listOf(missing)}`);
  // This also fails if an unrelated repository is broken. The installation will show whether it matters.
  asRoot('apt-get', 'update', '-qq');
  if (missing.includes('postgres') && !machine.hasCommand('pg_createcluster')) {
    machine.say('The tests start their own PostgreSQL servers, so none is set up for the whole machine.');
    mustRun(...APT_INSTALL, 'postgresql-common');
    mustRun('sed', '-i', 's/^[# ]*create_main_cluster.*/create_main_cluster = false/', CLUSTER_SETTINGS);
  }
  const packages = aptPackages(machine, missing);
  const newServers = SERVERS.filter((server) => missing.includes(server) && !machine.hasCommand(server));
  if (packages.length > 0) mustRun(...APT_INSTALL, ...packages);
  for (const server of newServers) {
    machine.say(`The tests start their own ${server}, so the one for the whole machine is turned off.`);
    mustRun('invoke-rc.d', server, 'stop');
    mustRun('update-rc.d', server, 'disable');
  }
  if (missing.includes('go') && !machine.offersNewGo()) throw advice(machine, 'The Go that apt offers is too old.');
  if (missing.includes('helm')) throw advice(machine, 'apt has no package of Helm.');
  if (missing.includes('micromamba')) throw advice(machine, 'micromamba is not installed automatically.');
  if (machine.missingPrograms().length > 0) {
    throw advice(
      machine,
      'The packages are installed, but they are too old, or PATH does not lead to them. Does an older version come first?',
    );
  }
}

function aptPackages(machine: Machine, programs: readonly Program[]): string[] {
  return programs
    .filter((program) => program !== 'go' || machine.offersNewGo())
    .flatMap((program) => {
      const preferred = PREFERRED[program];
      return preferred && machine.offersPackage(preferred) ? [preferred] : (PROGRAMS[program].apt?.split(' ') ?? []);
    });
}

function listOf(programs: readonly Program[]): string {
  return programs.map((program) => `  - ${PROGRAMS[program].what}`).join('\n');
}

function advice(machine: Machine, reason: string): SetupError {
  const missing = machine.missingPrograms();
  const packages = aptPackages(machine, missing).join(' ');
  const lines = [
    reason,
    'The tests still need:',
    listOf(missing),
    'Install them, then run the tests again:',
    ...(packages === '' ? [] : [`  Debian, Ubuntu (as root): apt-get install ${packages}`]),
    `  Fedora (as root):         dnf install ${missing.map((program) => PROGRAMS[program].dnf).join(' ')}`,
    `  macOS:                    ${missing.flatMap((program) => PROGRAMS[program].macos ?? []).join(' && ')}`,
  ];
  return new SetupError(lines.join('\n'));
}
