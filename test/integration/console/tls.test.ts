/** The console of a service with mutual TLS. Playwright makes the handshakes, because its browser has no key store. */
import { expect, it } from 'vitest';
import { HttpTls } from '../../support/http-tls.js';
import { expectLinkShown, LINK, signIn, SignOnStage } from './sign-on-stage.js';

const tls = new HttpTls();
const scene = new SignOnStage({}, tls.mutual);

it('signs in, comes back to the https address, and searches', async () => {
  const clientCertificates = [{ origin: scene.stage.address, certPath: tls.client.cert, keyPath: tls.client.key }];
  const { page } = await scene.visit(scene.console + LINK, { ignoreHTTPSErrors: true, clientCertificates });
  await signIn(page, 'searcher');
  await expectLinkShown(page);
  expect(page.url()).toMatch(/^https:/);
});

it('tells a browser without a certificate that it needs one', async () => {
  const page = await scene.stage.tabs.open(scene.console, { ignoreHTTPSErrors: true });
  expect(await page.content()).toContain('requires a client certificate');
});
