/** The reply of `GET /v1/sign-in`: what a web page needs to sign people in (docs/operating/single-sign-on.md). */
import * as Type from 'typebox';

const ProviderMetadataSchema = Type.Object(
  {
    issuer: Type.String(),
    authorization_endpoint: Type.Optional(Type.String()),
    token_endpoint: Type.Optional(Type.String()),
    end_session_endpoint: Type.Optional(Type.String()),
    revocation_endpoint: Type.Optional(Type.String()),
    id_token_signing_alg_values_supported: Type.Optional(Type.Array(Type.String())),
    authorization_response_iss_parameter_supported: Type.Optional(Type.Boolean()),
  },
  { description: "Members of the provider's discovery document. Each endpoint is https, or http on loopback." },
);

export const SignInSchema = Type.Object(
  {
    oidc: Type.Optional(
      Type.Object(
        {
          issuer: Type.String(),
          audience: Type.String({ description: 'If it equals `client_id`, send the ID token, else the access token.' }),
          client_id: Type.Optional(Type.String({ description: "Absent if the console doesn't sign people in." })),
          scope: Type.String(),
          metadata: Type.Optional(ProviderMetadataSchema),
          trouble: Type.Optional(Type.String({ description: 'Why `metadata` is absent. Ask again later.' })),
        },
        { description: 'Absent if the service has no single sign-on.' },
      ),
    ),
  },
  { $id: 'SignIn' },
);

export type ProviderMetadata = Type.Static<typeof ProviderMetadataSchema>;
export type SignInReply = Type.Static<typeof SignInSchema>;
