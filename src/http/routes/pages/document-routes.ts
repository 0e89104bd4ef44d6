// GET /openapi.json and GET /docs: the OpenAPI document and Swagger UI.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { FastifyInstance } from 'fastify';
import { OPENAPI_FILE } from '../../server/request/known-parameters.ts';
import { fixedResponse, JSON_TYPE } from '../../server/response/responses.ts';
import { bar, designAt, documentWith, fixedPage, hashSource, linkedAt, type Page, pageHeaders } from './page.ts';

function pageAt(root: string): Page {
  const design = designAt(root);
  const head = `<link rel="stylesheet" href="/docs/swagger-ui.css">
<style>${design}</style>
<link rel="stylesheet" href="/docs/compact.css">`;
  const body = `${bar('API')}
<div id="page"></div>
<script src="/docs/swagger-ui-bundle.js"></script>
<script src="/docs/start.js"></script>`;
  const policy = { 'script-src': "'self'", 'style-src': `'self' ${hashSource(design)}`, 'connect-src': "'self'" };
  return {
    html: linkedAt(root, documentWith('API', head, body)),
    headers: { ...pageHeaders(policy), link: '</openapi.json>; rel="service-desc"' },
  };
}

// By default, validatorUrl sends the URL of the document to swagger.io. The document cannot know the path of a proxy.
const START = `const dark = matchMedia('(prefers-color-scheme: dark)');
const followTheme = () => document.documentElement.classList.toggle('dark-mode', dark.matches);
dark.addEventListener('change', followTheme);
followTheme();
const root = new URL('..', document.currentScript.src);
const withServer = (text) => JSON.stringify({ ...JSON.parse(text), servers: [{ url: root.pathname.replace(/(.)\\/$/, '$1') }] });
SwaggerUIBundle({
  url: root.pathname + 'openapi.json',
  responseInterceptor: (response) =>
    response.ok && response.url === root.href + 'openapi.json' ? { ...response, text: withServer(response.text) } : response,
  dom_id: '#page',
  deepLinking: true,
  validatorUrl: null,
  defaultModelsExpandDepth: 0,
  displayRequestDuration: true,
});
`;

export function documentRoutes(app: FastifyInstance): void {
  const { resolve } = createRequire(import.meta.url);
  const swaggerFile = (name: string): Buffer => readFileSync(resolve(`#swagger-ui/${name}`));
  const script = 'text/javascript; charset=utf-8';
  const answers = {
    '/openapi.json': fixedResponse(JSON_TYPE, readFileSync(OPENAPI_FILE), { link: '</docs>; rel="service-doc"' }),
    '/docs': fixedPage(pageAt),
    '/docs/start.js': fixedResponse(script, START),
    '/docs/compact.css': fixedResponse('text/css; charset=utf-8', readFileSync(new URL('docs.css', import.meta.url))),
    '/docs/swagger-ui.css': fixedResponse('text/css; charset=utf-8', swaggerFile('swagger-ui.css')),
    '/docs/swagger-ui-bundle.js': fixedResponse(script, swaggerFile('swagger-ui-bundle.js')),
  };
  for (const [url, answer] of Object.entries(answers)) app.get(url, answer);
}
