module.exports = {
  apps: [
    {
      name: 'web',
      script: 'main.mjs',
      exec_mode: 'cluster',
      instances: 3,
      // A reload stops an old worker only when the new one has joined the cluster and listens.
      wait_ready: true,
      // After this time pm2 stops the old worker anyway, although the new one may still wait for its tables.
      listen_timeout: 86_400_000,
      // The longest stop: 10 s for running requests, and 50 s for the node.
      kill_timeout: 120_000,
    },
  ],
};
