# Three nodes on one machine, to try raftfs. See docs/guide/containers.md.
#
#   docker compose up -d
#   docker compose exec node1 raftctl status

x-node: &node
  image: localhost/raftfs
  restart: always
  environment: &environment {RAFTFS_PERMANENT: "1"}
  devices: ["/dev/fuse:/dev/fuse"]
  cap_add: [SYS_ADMIN]
  security_opt: ["apparmor=unconfined"]

x-joining: &joining
  <<: *node
  depends_on:
    tokens: {condition: service_completed_successfully}

services:
  node1:
    <<: *node
    command: init --name node1 --listen node1
    volumes: ["node1:/var/lib/raftfs"]

  node2:
    <<: *joining
    command: join node1 --name node2 --listen node2
    environment: {<<: *environment, RAFTFS_TOKEN_FILE: /tokens/node2}
    volumes: ["node2:/var/lib/raftfs", "tokens:/tokens:ro"]

  node3:
    <<: *joining
    command: join node1 --name node3 --listen node3
    environment: {<<: *environment, RAFTFS_TOKEN_FILE: /tokens/node3}
    volumes: ["node3:/var/lib/raftfs", "tokens:/tokens:ro"]

  # At the first start, creates a token for each other node with the certificate of node1.
  tokens:
    image: localhost/raftfs
    depends_on: [node1]
    volumes: ["node1:/var/lib/raftfs:ro", "tokens:/tokens"]
    command:
      - sh
      - -c
      - |
        umask 077
        for file in /tokens/node2 /tokens/node3; do
          until test -s $$file || raftctl token create | grep -o 'raftfs1-[^ ]*' >$$file; do
            test $$((tries += 1)) -lt 30 || exit 1
            sleep 1
          done
        done

volumes:
  node1:
  node2:
  node3:
  tokens:
