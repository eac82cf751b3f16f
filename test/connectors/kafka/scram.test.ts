/** Logins by SCRAM, against the published example and against brokers that can't be trusted. */
import { describe, expect, it } from 'vitest';
import { scramLogin } from '../../../src/connectors/kafka/client/scram.js';

/** The example of RFC 7677, section 3. */
const EXAMPLE = {
  nonce: 'rOprNGfwEbeRWgbNEkqO',
  sent: [
    'n,,n=user,r=rOprNGfwEbeRWgbNEkqO',
    'c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=',
  ],
  answers: [
    'r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096',
    'v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=',
  ],
};

async function login(answers: readonly string[]): Promise<readonly string[]> {
  const sent: string[] = [];
  const exchange = (message: string): Promise<string> => {
    sent.push(message);
    return Promise.resolve(answers[sent.length - 1]!);
  };
  await scramLogin('sha256', 'user', 'pencil', exchange, EXAMPLE.nonce);
  return sent;
}

describe('a login by SCRAM', () => {
  it('says what the published example says', async () => {
    expect(await login(EXAMPLE.answers)).toEqual(EXAMPLE.sent);
  });

  const [challenge, verdict] = EXAMPLE.answers as [string, string];
  it.each([
    ['another nonce', [challenge.replace('r=rO', 'r=xx'), verdict], 'nonce'],
    ['no nonce of its own', [`r=${EXAMPLE.nonce},s=W22Z,i=4096`, verdict], 'nonce'],
    ['too few iterations', [challenge.replace('i=4096', 'i=1'), verdict], 'asks for 1 iterations'],
    ['iterations for hours', [challenge.replace('i=4096', 'i=2000000000'), verdict], 'iterations'],
    ['no iterations', [challenge.replace('i=4096', 'i=many'), verdict], 'iterations'],
    ['a wrong proof', [challenge, 'v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4='], "can't prove"],
    ['no proof', [challenge, 'e=other-error'], "can't prove"],
  ])('refuses a broker with %s', async (_, answers, why) => {
    await expect(login(answers)).rejects.toThrow(why);
  });
});
