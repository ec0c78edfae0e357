# Three servers on one machine, without users: docker compose -f deploy/compose.yaml up
# Other containers of this network use synod1:2379, synod2:2379 and synod3:2379.
name: synod

x-server: &server
  build: { context: .., dockerfile: deploy/Dockerfile }
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 2g
  stop_grace_period: 30s
  environment:
    SYNOD_QUORUM: majority
    SYNOD_OPEN_TO_ALL: "true" # the host and other containers are other machines; a root password overrides this
    SYNOD_REPLICA: synod1:2380,synod2:2380,synod3:2380
    SYNOD_CLIENT_LISTEN: 0.0.0.0:2379
    SYNOD_PAXOS_LISTEN: 0.0.0.0:2380
    SYNOD_DATA_DIR: /var/lib/synod/data
    SYNOD_SECRET_FILE: /etc/synod/secret # the first server makes it
    SYNOD_ALLOWED_HOSTS: localhost
    ETCDCTL_ENDPOINTS: localhost:2379 # for `docker compose exec synod1 synod status`
  healthcheck:
    test: wget -q -Y off -O /dev/null http://127.0.0.1:2379/readyz # -Y off: Docker may set http_proxy
    interval: 10s
    start_period: 1m

services:
  synod1:
    <<: *server
    command: synod server --name synod1 --my-addr synod1:2379 --my-paxos synod1:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["data1:/var/lib/synod", "secret:/etc/synod"]
  synod2:
    <<: *server
    command: synod server --name synod2 --my-addr synod2:2379 --my-paxos synod2:2380
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["data2:/var/lib/synod", "secret:/etc/synod"]
  synod3:
    <<: *server
    command: synod server --name synod3 --my-addr synod3:2379 --my-paxos synod3:2380
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["data3:/var/lib/synod", "secret:/etc/synod"]

volumes:
  data1:
  data2:
  data3:
  secret:
