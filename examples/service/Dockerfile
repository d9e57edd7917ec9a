FROM node:26-slim
WORKDIR /app
COPY package.json networkdb-*.tgz ./
RUN npm install --omit=dev --ignore-scripts ./networkdb-*.tgz
COPY main.mjs ./

# A new Docker volume takes its owner from this folder.
RUN mkdir /data /cache && chown 1000:1000 /data /cache
# Lets `docker exec` and `kubectl exec` find the networkdb command.
ENV NODE_ENV=production PATH=/app/node_modules/.bin:$PATH
USER 1000:1000
# Node keeps compiled modules there, for this user. Fill it now, because the container cannot write to it.
ENV NODE_COMPILE_CACHE=/cache
RUN node -e "for (const path of ['', '/cron', '/diagnostics', '/http', '/registry']) import('networkdb' + path)"
# Start Node itself: npm or a shell would not pass SIGTERM on reliably.
CMD ["node", "main.mjs"]
