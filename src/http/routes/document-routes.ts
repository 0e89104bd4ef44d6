// GET /openapi.json and GET /docs: the OpenAPI document and Swagger UI.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { FastifyInstance } from 'fastify';
import { fixedResponse, HTML, JSON_TYPE } from '../response/responses.ts';

const DOCUMENT = new URL('../../../docs/openapi.json', import.meta.url);

/** No inline code and no other hosts. The images of Swagger UI and the empty favicon are data: URLs. */
export const SCRIPT_PAGE_HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'referrer-policy': 'no-referrer',
};

const PAGE = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Item integration</title>
<link rel="icon" href="/docs/favicon-32x32.png">
<link rel="stylesheet" href="/docs/swagger-ui.css">
<link rel="stylesheet" href="/docs/compact.css">
<div id="page"></div>
<script src="/docs/swagger-ui-bundle.js"></script>
<script src="/docs/start.js"></script>
</html>
`;

// By default, validatorUrl sends the URL of the document to swagger.io.
const START = `SwaggerUIBundle({
  url: '/openapi.json',
  dom_id: '#page',
  deepLinking: true,
  validatorUrl: null,
  defaultModelsExpandDepth: 0,
  displayRequestDuration: true,
});
`;

// The request is on the left and its responses on the right, so that an operation fits on one screen.
const COMPACT = `.response:is([data-code^='4'], [data-code^='5']) :is(.response-controls, .model-example, .response-col_description > div:not(.response-col_description__inner)),
.response-col_links { display: none }
.swagger-ui :is(.opblock-description-wrapper, .opblock-section-header, .table-container, .responses-inner) { padding: 4px 12px }
.swagger-ui .response td { padding: 2px 0 }
.swagger-ui :is(.markdown, .renderedMarkdown) p { margin: 2px 0 }
.swagger-ui .highlight-code pre { max-height: 12rem; overflow: auto }
@media (min-width: 60rem) {
  .swagger-ui .opblock-body { display: grid; grid-template-columns: 1fr 1fr; align-items: start }
  .swagger-ui .opblock-description-wrapper { grid-column: 1 / -1 }
  .swagger-ui .responses-wrapper { grid-column: 2; grid-row: 2 / span 9; max-height: 40rem; overflow-y: auto }
}
`;

export function documentRoutes(app: FastifyInstance): void {
  const { resolve } = createRequire(import.meta.url);
  const swaggerFile = (name: string): Buffer => readFileSync(resolve(`#swagger-ui/${name}`));
  const script = 'text/javascript; charset=utf-8';
  const answers = {
    '/openapi.json': fixedResponse(JSON_TYPE, readFileSync(DOCUMENT), { link: '</docs>; rel="service-doc"' }),
    '/docs': fixedResponse(HTML, PAGE, {
      ...SCRIPT_PAGE_HEADERS,
      link: '</openapi.json>; rel="service-desc"',
    }),
    '/docs/start.js': fixedResponse(script, START),
    '/docs/compact.css': fixedResponse('text/css; charset=utf-8', COMPACT),
    '/docs/swagger-ui.css': fixedResponse('text/css; charset=utf-8', swaggerFile('swagger-ui.css')),
    '/docs/swagger-ui-bundle.js': fixedResponse(script, swaggerFile('swagger-ui-bundle.js')),
    '/docs/favicon-32x32.png': fixedResponse('image/png', swaggerFile('favicon-32x32.png')),
  };
  for (const [url, answer] of Object.entries(answers))
    app.get(url, { config: { statusCodes: [200, 304, 429] } }, answer);
}
