/** What the program of {@link firstScreenProgram} prints if the call and the table work. */
export const FIRST_SCREEN_OUTPUT = 'GET /17\ndark: true\n';

/** Completes the README's first lines of code with their imports, and with the backend at `url`. */
export function firstScreenProgram(lines: string): string {
  return `
    import { once } from 'node:events';
    import { createServer } from 'node:http';
    import { joinCluster, json } from 'networkdb';
    import { registry } from 'networkdb/registry';

    const backend = createServer((request, response) => {
      console.log(request.method, request.url);
      response.end();
    });
    await once(backend.listen(0, '127.0.0.1'), 'listening');
    const url = 'http://127.0.0.1:' + Object(backend.address()).port;
    ${lines}
    for (const [key, value] of flags) console.log(key + ':', value);
    process.exit();`;
}
