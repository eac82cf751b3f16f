/** What the checks and commands say about a private view where roles decide (docs/contract/views.md). */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import { Stage } from '../proxy/view-logs/stage.js';
import { winnow } from '../../support/command.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-clouds-'));
const TOKEN_FILE = join(folder, 'token');
writeFileSync(TOKEN_FILE, 'token');
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

const NOTE = { reason: 'roles_not_checked' };
const READ_BY_ALL = [{ principal: 'User:*', host: '*', operation: 3, permissionType: 3 }];

/** A service with `views.strict`. The mock gives a login with a token the user `undefined`. */
function stageWith(query: string) {
  const stage: Stage = new Stage({
    kafka: { private_bases: 'topic*' },
    env: () => ({ WINNOW_KAFKA_BROKER: `kafka://${stage.broker.address}?${query}`, WINNOW_VIEWS_STRICT: 'true' }),
  });
  afterEach(() => void (stage.broker.aclReply = {}));
  const run = (words: string) => winnow([...words.split(' '), '--address', stage.service.address]);

  /** Its base has no ACL, and neither has the view. */
  async function create(prepare = (_base: string): unknown => undefined) {
    const base = stage.base();
    base.write('a');
    stage.broker.withoutAcl.add(base.name);
    prepare(base.name);
    const name = `for-${base.name}`;
    const result = await run(`view create ${name} --topic ${base.name} --where kind=="a" --private --strict`);
    return { ...result, base: base.name, name, view: stage.winnow.view(name) };
  }

  function kafkaCheck() {
    vi.stubEnv('WINNOW_KAFKA_BROKER', stage.env.WINNOW_KAFKA_BROKER);
    vi.stubEnv('WINNOW_KAFKA_LISTEN', stage.service.kafkaAddress);
    vi.stubEnv('WINNOW_CATALOG_FILE', stage.env.WINNOW_CATALOG_FILE);
    return run('kafka check');
  }
  return { stage, run, create, kafkaCheck };
}

describe('with IAM', () => {
  const { stage, run, create, kafkaCheck } = stageWith('sasl=aws-iam&region=eu-west-1');

  it("a strict creation passes without ACLs, says what it couldn't check, and prints policies", async () => {
    const { code, out, error, base, name, view } = await create();
    expect([code, error]).toEqual([0, expect.stringContaining("Couldn't check who may read")]);
    const { access } = await view.status();
    expect(access).toEqual({
      warnings: [],
      notes: [expect.objectContaining(NOTE)],
      commands: [],
      policies: expect.anything(),
    });
    expect(access!.policies!.login).toContain(`CLUSTER_UUID/${base}"`);
    expect(access!.policies!.reader).not.toContain(`CLUSTER_UUID/${base}"`);
    for (const text of [out, (await run(`view show ${name}`)).out]) {
      for (const policy of Object.values(access!.policies!)) expect(text).toContain(policy);
      expect(text).toContain(`need kafka-cluster:ReadData on ${name}`);
      expect(text).not.toContain('kafka-acls');
    }
    // The login's own way in says nothing about the cluster's other ports.
    expect(access!.notes![0]!.hint).toMatch(/also takes SCRAM.* every topic that has no ACL/);
  });

  it('the check has no warning, since no change to the cluster could clear one', async () => {
    stage.broker.aclReply = { error: KAFKA_ERRORS.securityDisabled };
    const check = await stage.winnow.view('other').check(stage.base().name, { private: true });
    expect(check).toEqual({ stream: 'kafka', notes: [expect.objectContaining(NOTE)] });
  });

  it('kafka check passes, warns once, and lists the features. Nothing has asked for ACLs', async () => {
    await create();
    const { code, out } = await kafkaCheck();
    expect([code, out]).toEqual([0, expect.stringMatching(/^private views +yes/m)]);
    expect(out.match(/warning: Couldn't check who may read/g)).toHaveLength(1);
    expect(out).toContain("This cluster's permissions come from IAM");
    expect(stage.broker.asked).not.toContain('DescribeAcls');
  });

  it("a login that may not read the base gets a policy, and one that can't see a topic gets IAM's actions", async () => {
    const { code, error, base } = await create((name) => stage.broker.unreadable.add(`undefined ${name}`));
    expect(code).not.toBe(0);
    expect(error).toContain(
      `"kafka-cluster:ReadData","kafka-cluster:DescribeTopicDynamicConfiguration"],"Resource":"arn:aws:kafka:eu-west-1:ACCOUNT:topic/CLUSTER_NAME/CLUSTER_UUID/${base}"`,
    );
    stage.broker.hidden.add('undefined unseen');
    await expect(stage.winnow.view('unseen').check(base)).rejects.toThrow(
      /Allow it kafka-cluster:DescribeTopic .* needs kafka-cluster:CreateTopic/,
    );
  });
});

describe('on Confluent Cloud', () => {
  const { stage, create } = stageWith(`sasl=oauthbearer&token_file=${TOKEN_FILE}&extensions=logicalCluster=lkc-1`);

  it('topics without ACLs are no mistake, and a note names the roles', async () => {
    const { code, error, view } = await create();
    expect([code, error]).toEqual([0, expect.stringContaining('DeveloperRead')]);
    expect((await view.status()).access).toMatchObject({ acls: [], warnings: [], notes: [NOTE] });
  });

  it('an ACL that opens the base to everyone still is one', async () => {
    const { code, error } = await create(
      (name) => (stage.broker.aclReply = { resources: [{ name, patternType: 3, acls: READ_BY_ALL }] }),
    );
    expect([code === 0, error]).toEqual([false, expect.stringContaining('open_base')]);
  });
});
