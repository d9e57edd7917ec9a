import { fileURLToPath } from 'node:url';

import { loadPackageDefinition } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const file = fileURLToPath(new URL('orders.proto', import.meta.url));

const { shop } = loadPackageDefinition(loadSync(file));

export const { Orders } =
  /** @type {{ Orders: import('@grpc/grpc-js').ServiceClientConstructor }} */ (shop);
