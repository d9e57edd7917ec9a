import { loadBackend } from './backends.ts';
import type { Order, Setup, Told } from './messages.ts';
import { block, loadSite } from './site.ts';
import { countLost, fill } from './stored-sessions.ts';

/* One process of the service. It loads its modules, and joins the others at its first order. */

const setup = JSON.parse(process.argv[2]!) as Setup;
const serve = setup.role === 'web' ? loadSite(setup) : null;
const connect = await loadBackend(setup);
const tell = (told: Told): void => void process.send?.(told);

process.on('disconnect', () => process.exit());
process.on('warning', ({ code, name, message }: NodeJS.ErrnoException) =>
  tell({ kind: 'warning', code: code ?? name, message }),
);
tell({ kind: 'done' });
await new Promise((resolve) => process.once('message', resolve));

const backend = await connect();
const web = serve === null ? null : backend.openWeb();
const endRequests = await serve?.(web!);
if (setup.blockMs > 0) setInterval(() => block(setup.blockMs), 1_000);

async function obey(order: Order): Promise<unknown> {
  switch (order.kind) {
    case 'join':
      throw new Error('this replica has already joined');
    case 'exit':
      return process.exit();
    case 'rotate':
      // A rotation fails if a member does not answer. The next one tries again.
      await Promise.allSettled([backend.rotateKey()]);
      return null;
    case 'key':
      backend.changeKey(order.step, order.key);
      return null;
    case 'fill':
      return fill(web!.sessions, order.sessions);
    case 'count-lost':
      return countLost(web!.sessions, order.sessions);
  }
}

process.on('message', (order: Order) => {
  void obey(order).then((result) => tell({ kind: 'done', result }));
});
tell({ kind: 'done' });

await new Promise((resolve) => process.once('SIGTERM', resolve));
await backend.stop(async () => endRequests?.());
// Node emits a warning a tick after it was raised.
setImmediate(() => process.exit());
