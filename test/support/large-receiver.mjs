// Handlers in a container. /hangs-N never responds. The others fail once for each item, then take a second and log its digest.
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';

const seen = new Set();
createServer((request, response) => {
  if (request.url.startsWith('/hangs')) return;
  const digest = createHash('sha256');
  request.on('data', (chunk) => digest.update(chunk));
  request.on('end', () => {
    const line = `${request.url} ${digest.digest('hex')}`;
    if (seen.has(line)) console.log(line);
    else response.statusCode = 500;
    seen.add(line);
    setTimeout(() => response.end(), 1_000);
  });
}).listen(8080);
