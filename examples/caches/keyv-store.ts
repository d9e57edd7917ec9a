export { NetworkStore } from 'networkdb/keyv';
