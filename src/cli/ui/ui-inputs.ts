/** Finds the brokers that `winnow ui` or `winnow mcp` serves. */
import { asRefusal, refuse } from '../../core/error-codes.js';
import { openRemoteLog } from '../../connectors/open-remote-log.js';
import { STANDARD_OUTPUT } from '../command-output.js';
import { type BrokerArgument, parseBrokerArgument, wholeCluster } from '../input/broker-argument.js';
import type { ClusterArguments } from '../input/cluster-option.js';
import { namedClusters } from '../input/named-clusters.js';

/** Splits the inputs into brokers and files. Addresses of the same broker get the same broker name. */
export function sortInputs(
  inputs: readonly string[],
  options: ClusterArguments,
): { brokers: BrokerArgument[]; files: string[] } {
  const read = inputs.map((input) => parseBrokerArgument(input, options));
  const unnamed = read.filter((one) => one !== undefined).filter(({ givenAs }) => givenAs !== 'name');
  // Brokers given by address are named in this order. Kafka goes first, so that the broker behind the Kafka proxy
  // gets the default name.
  unnamed.sort((a, b) => Number(a.hasStreams) - Number(b.hasStreams));
  const urls = [...new Set(unnamed.map(({ url }) => url))];
  return {
    brokers: read.flatMap((one, at) =>
      one ? parseBrokerArgument(inputs[at]!, options, urls.indexOf(one.url), inputs)! : [],
    ),
    files: inputs.filter((_, at) => read[at] === undefined),
  };
}

/** Returns the user's named clusters, and warns about each one whose settings are invalid. Throws if none is usable. */
export async function usableClusters(options: ClusterArguments, command: string): Promise<BrokerArgument[]> {
  const { names, fault, file } = namedClusters(options);
  if (fault !== undefined) refuse('invalid_request', fault);
  const usable: BrokerArgument[] = [];
  for (const name of names) {
    try {
      const cluster = wholeCluster(name, options);
      // Opening the client validates the files that the cluster's settings refer to. It doesn't connect.
      await openRemoteLog(name, cluster.brokers[name]!).close();
      usable.push(cluster);
    } catch (thrown) {
      STANDARD_OUTPUT.error(`${command}: ${name} is left out. ${asRefusal(thrown).message}`);
    }
  }
  return usable.length > 0 ? usable : refuse('invalid_request', `No cluster of ${file} can be used.`);
}
