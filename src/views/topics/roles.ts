/**
 * Says what Winnow can't check where a cloud's roles give rights (docs/contract/views.md "Its ACLs").
 *
 * Invariant: this is sent in the reply's `notes`, not in `warnings`. No change to the cluster can clear it, so it must
 * block nothing.
 */
import type { RightsKind } from '../../connectors/kafka/rights-kind.js';
import { note } from '../../api/findings.js';
import type { Warning } from '../../api/warnings.js';

const UNSEEN: Readonly<Record<RightsKind, string | undefined>> = {
  acls: undefined,
  iam:
    "Couldn't check who may read a private view or its base: IAM decides that, Kafka's ACLs have no effect on it, and " +
    "Winnow can't see policies. Make sure that no reader has kafka-cluster:ReadData on the base, and that no wildcard " +
    'gives it to others on the view. If the cluster also takes SCRAM, certificates or clients without credentials, ' +
    'ACLs decide for those, and by default MSK lets them read every topic that has no ACL.',
  msk:
    'The ACLs may not show all readers of a private view or its base. If this MSK cluster also takes IAM ' +
    'authentication, their policies grant kafka-cluster:ReadData whatever the ACLs say.',
  confluent:
    'The ACLs may not show all readers of a private view or its base, because roles in Confluent Cloud, such as ' +
    'DeveloperRead, grant more. Check the role bindings of both topics. A principal there is an account, such as ' +
    'User:sa-123, and never its API key.',
  azure:
    "Couldn't check who may read a private view or its base: Azure's roles and shared access policies decide that, " +
    "and Winnow can't see them. One for the whole namespace opens every topic.",
};

/** Empty if the ACLs show all that the cluster grants. */
export function roleNotes(kind: RightsKind): Warning[] {
  const hint = UNSEEN[kind];
  return hint === undefined ? [] : [note('roles_not_checked', hint)];
}
