/** Tells a web page how to sign people in. The reply holds nothing secret, since the console is a public client. */
import { type SignInReply, SignInSchema } from '../../../api/sign-in.js';
import type { IdentityProvider } from '../auth/identity-provider.js';
import { route } from '../route.js';

const EXAMPLE: SignInReply = {};

export const SIGN_IN_ROUTE = route({
  id: 'getSignIn',
  method: 'GET',
  url: '/v1/sign-in',
  label: 'sign_in',
  access: 'open',
  summary: 'Get what a web page needs for single sign-on',
  reply: { description: 'An empty object if there is no single sign-on.', schema: SignInSchema, example: EXAMPLE },
  handle: ({ request }) => signInOf(request.server.identityProvider),
});

async function signInOf(provider: IdentityProvider | undefined): Promise<SignInReply> {
  if (provider === undefined) return {};
  const { issuer, audience, clientId, scope } = provider.settings;
  const metadata = await provider.metadata();
  return {
    oidc: {
      issuer,
      audience,
      ...(clientId !== undefined && { client_id: clientId }),
      scope,
      ...(metadata === undefined ? { trouble: provider.trouble! } : { metadata }),
    },
  };
}
