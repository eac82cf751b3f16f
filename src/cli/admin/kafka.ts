/**
 * `winnow kafka check` tries the Kafka proxy as a client would, and says what each reader receives
 * (docs/guides/on-call.md "Run the check"). It changes nothing and fetches no record.
 *
 * Exit codes: 0 no problem, 1 it found one, 2 the configuration or the command line is wrong.
 */
import type { Command } from 'commander';
import { refuse } from '../../core/error-codes.js';
import type { ClusterArguments } from '../input/cluster-option.js';
import { configFileOf, configOption, kafkaOption, readConfig } from './config-options.js';
import { reportLines } from './kafka-report.js';
import { addTopCommand } from './kafka-top.js';
import { EXIT_DONE, type ServiceArguments, serviceCommand, withService } from './service-command.js';

const EXIT_PROBLEM = 1;

type CheckArguments = ServiceArguments & ClusterArguments;

export function register(program: Command): void {
  const kafka = program.command('kafka').description('check the Kafka proxy, and watch its load');
  serviceCommand(kafka, 'check', 'connect through the proxy, and say what each view and group gets, and what is wrong')
    .argument(
      '[listener]',
      'HOST:PORT, kafka:// URL or a name from [brokers], as clients reach it; default: from the configuration, or else from the service',
    )
    .addOption(configOption())
    .addOption(kafkaOption())
    .option('--command-config <file>', 'connect to the proxy as this client.properties or kcat file says')
    .action(check);
  addTopCommand(kafka);
}

function check(proxy: string | undefined, options: CheckArguments): Promise<void> {
  return withService('kafka check', options, async (access) => {
    const { checkProxy, settingsOfService } = await import('./kafka-check.js');
    const { kafka } = await readConfig(options);
    const file = configFileOf(options);
    if (kafka === undefined && file !== undefined)
      refuse('invalid_request', `${file} doesn't turn the listener on. Set listen and broker under [kafka].`);
    const settings = kafka ?? (await settingsOfService(access));
    const report = await checkProxy(settings, proxy, access, options);
    for (const line of options.json === true ? [JSON.stringify(report)] : reportLines(report)) access.output.out(line);
    return report.problems.length === 0 ? EXIT_DONE : EXIT_PROBLEM;
  });
}
