export { NetworkClient, NetworkServer } from 'networkdb/nestjs';
