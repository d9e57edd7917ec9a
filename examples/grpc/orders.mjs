import { fileURLToPath } from 'node:url';

import { loadPackageDefinition } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const file = fileURLToPath(new URL('orders.proto', import.meta.url));

export const { Orders } = loadPackageDefinition(loadSync(file)).shop;
