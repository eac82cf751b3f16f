/** `winnow convert` as a person runs it. */
import { describe, expect, it } from 'vitest';
import { winnow } from '../../support/command.js';

const NET_TO_LASER = ['convert', '--from', 'net', '--to', 'laser'];

describe('winnow convert', () => {
  it('writes the document to the output and notes beside it', async () => {
    const { code, out, error } = await winnow(NET_TO_LASER, '{"path":"type","value":"alarm"}\n');
    expect(code).toBe(0);
    const pred = '{"field":"type","op":"eq","value":{"kind":"string","value":"alarm"}}';
    expect(out).toBe(`{"v":1,"evaluator_version":1,"expr":{"pred":${pred}},"codec":"json","fault_policy":"drop"}\n`);
    expect(error).toMatch(/^note: .*\nnote: .*\n$/);
  });

  it('exits 1 with the place of what has no form in the other language', async () => {
    const { code, out, error } = await winnow([...NET_TO_LASER, '-'], '{"$not":{"path":"a","value":1}}');
    expect({ code, out }).toEqual({ code: 1, out: '' });
    expect(error).toMatch(/^A negated equality .*\n.*\n +\^\n {2}at \/\$not\n$/);
  });

  it('reads what the bus reads with --net-compat only', async () => {
    const text = '{"path":"a","value":"x","op":"gt"}';
    expect((await winnow(NET_TO_LASER, text)).code).toBe(1);
    const { code, error } = await winnow([...NET_TO_LASER, '--net-compat'], text);
    expect(code).toBe(0);
    expect(error).toContain('note: Ignored /op: ');
  });

  it('exits 2 for a file that is not there and for languages that do not go together', async () => {
    expect((await winnow([...NET_TO_LASER, '/nowhere/filter.json'])).code).toBe(2);
    expect((await winnow(['convert', '--from', 'laser', '--to', 'net'], '{}')).code).toBe(2);
    expect((await winnow(['convert', '--from', 'net'], '{}')).code).toBe(2);
  });
});
