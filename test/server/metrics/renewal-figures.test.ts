/** Which certificates get a series. */
import type { X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { type CertificateFile, renewalSeries } from '../../../src/server/metrics/renewal-figures.js';

const DAY_MS = 86_400_000;
const TODAY = 1000;
const dayText = (day: number): string => new Date(day * DAY_MS).toUTCString();

function file(isTrusted: boolean, ...ends: (readonly [string, number])[]): CertificateFile {
  const certificates = ends.map(([subject, day]) => ({ subject, validFrom: dayText(0), validTo: dayText(day) }));
  return { path: '/f', isTrusted, certificates: certificates as X509Certificate[] };
}

function endsOf(...files: CertificateFile[]): string[] {
  const series = renewalSeries(new Map([['setting', files]]), new Map(), TODAY * DAY_MS);
  return series.certificate_end_seconds!.map(([{ kind, subject }, end]) => `${kind} ${subject} ${end! / 86_400}`);
}

it('has the own certificate and its chain, also after their end', () => {
  expect(endsOf(file(false, ['O=Shop\nCN=a', 999], ['CN=issuer', 2000]))).toEqual([
    'own CN=a,O=Shop 999',
    'chain CN=issuer 2000',
  ]);
});

it('has only the later certificate of an authority that was renewed', () => {
  expect(endsOf(file(true, ['CN=a', 2000], ['CN=a', 1001], ['CN=b', 1002]))).toEqual([
    'authority CN=b 1002',
    'authority CN=a 2000',
  ]);
});

it('leaves out an authority that has ended, unless none is valid', () => {
  expect(endsOf(file(true, ['CN=a', 900], ['CN=b', 2000]))).toEqual(['authority CN=b 2000']);
  expect(endsOf(file(true, ['CN=a', 900], ['CN=b', 800]))).toEqual(['authority CN=a 900']);
});

it('has one series for a public bundle, and the 64 that end first of many logins', () => {
  const many = Array.from({ length: 300 }, (_, n) => [`CN=${n}`, 1300 - n] as const);
  expect(endsOf(file(true, ...many))).toEqual(['authority CN=0 1300']);
  const ends = endsOf(...many.map((one) => file(false, one)));
  expect([ends.length, ends[0]]).toEqual([64, 'own CN=299 1001']);
});
