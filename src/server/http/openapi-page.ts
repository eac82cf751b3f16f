/**
 * Serves `/docs`, an interactive view of `/openapi.json`.
 *
 * The Swagger UI plugin registers its own routes. This file makes them behave like ours: they get a metrics label, keep
 * answering during shutdown and return problem documents. The page loads nothing from other hosts.
 */
import swaggerUi from '@fastify/swagger-ui';
import type { FastifyError, FastifyInstance } from 'fastify';
import { Refusal, type Problem } from '../../core/error-codes.js';
import { problemOfError, replyWithProblem } from './problem-reply.js';

/** The plugin serves its files below this path too. */
const PAGE_PATH = '/docs';

/** We disable the plugin's YAML version, because generating it blocks the event loop for over 100 ms. */
const YAML_PATH = `${PAGE_PATH}/yaml`;

/** The page may only load its own files. Swagger UI also needs `data:` icons and inline styles. */
const CONTENT_POLICY = {
  'default-src': "'self'",
  'img-src': ["'self'", 'data:'],
  'style-src': ["'self'", "'unsafe-inline'"],
  'object-src': "'none'",
  'base-uri': "'self'",
  'frame-ancestors': "'none'",
};

/** We ignore these headers, because the static file server would answer some with statuses outside our contract. */
const IGNORED_HEADERS = ['range', 'if-match', 'if-unmodified-since'] as const;

/** A funnel. */
const ICON = {
  type: 'image/svg+xml',
  content:
    '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><path d="M1 2h14l-5 6v7l-4-2V8z" fill="#b80"/></svg>',
};

/** Registers the page. `nothingHere` is returned for a missing file. */
export async function registerDocumentPage(app: FastifyInstance, nothingHere: Problem): Promise<void> {
  await app.register(async (page) => {
    const inherited = page.errorHandler;
    page.addHook('onRoute', (route) => {
      route.config = { ...route.config, route: { label: 'openapi', isOperation: true, access: 'open' } };
    });
    page.addHook('onRequest', async (request) => {
      if (request.routeOptions.url === YAML_PATH) throw new Refusal(nothingHere);
      for (const name of IGNORED_HEADERS) delete request.headers[name];
    });
    page.setErrorHandler((error, request, reply) => {
      // The static file server throws a 4xx error for an invalid path, or one outside its folder.
      if (problemOfError(error) === undefined && isRefusedPath(error)) {
        return replyWithProblem(request, reply, nothingHere);
      }
      return inherited(error as FastifyError, request, reply);
    });
    await page.register(swaggerUi, {
      routePrefix: PAGE_PATH,
      staticCSP: CONTENT_POLICY,
      // The default layout has a top bar with the framework's logo.
      uiConfig: { layout: 'BaseLayout', deepLinking: true, tryItOutEnabled: true },
      logo: ICON,
      theme: { title: 'Winnow API', favicon: [{ ...ICON, filename: 'winnow.svg', rel: 'icon', sizes: 'any' }] },
    });
  });
}

function isRefusedPath(error: unknown): boolean {
  return (
    error instanceof Error && 'statusCode' in error && Number(error.statusCode) >= 400 && Number(error.statusCode) < 500
  );
}
