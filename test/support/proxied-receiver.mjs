// A proxy on port 3128, and a receiver with TLS that only this proxy can reach. It prints a line of JSON for each request.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect } from 'node:net';

const RECEIVER_PORT = 8_443;
const [ca, cert, key] = ['ca.crt', 'server.crt', 'server.key'].map((name) => readFileSync(`/keys/${name}`));

createTlsServer({ ca, cert, key, requestCert: true }, ({ url, headers, socket }, response) => {
  console.log(JSON.stringify({ url, apiKey: headers['x-api-key'], client: socket.getPeerCertificate().subject.CN }));
  response.writeHead(302, { location: '/' }).end();
}).listen(RECEIVER_PORT, '127.0.0.1');

createServer()
  .on('connect', ({ headers }, client) => {
    client.on('error', () => {});
    if (headers['proxy-authorization'] !== `Basic ${btoa('me:pass')}`) return client.end('HTTP/1.1 407 No\r\n\r\n');
    const receiver = connect(RECEIVER_PORT, '127.0.0.1', () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
    receiver.on('error', () => client.destroy());
    return client.pipe(receiver).pipe(client);
  })
  .listen(3_128);
