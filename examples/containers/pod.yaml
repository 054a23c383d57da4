# A pod that gets the directory "app" of the cluster. Each host that may run the pod mounts raftfs at
# /srv/shared/raft. See docs/guide/containers.md.
apiVersion: v1
kind: PersistentVolume
metadata:
  name: raftfs-app
spec:
  storageClassName: ""
  accessModes: [ReadWriteMany]
  capacity: {storage: 1Gi}  # required, but not enforced
  persistentVolumeReclaimPolicy: Retain
  hostPath:
    path: /srv/shared/raft/app
    type: Directory  # the pod does not start while raftfs is not mounted
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: raftfs-app
  annotations:  # Podman has no PersistentVolumes, and reads these instead
    volume.podman.io/type: none
    volume.podman.io/mount-options: bind
    volume.podman.io/device: /srv/shared/raft/app
spec:
  storageClassName: ""
  volumeName: raftfs-app
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 1Gi}
---
apiVersion: v1
kind: Pod
metadata:
  name: app
spec:
  containers:
    - name: main
      image: localhost/raftfs  # any image; it needs no privileges
      imagePullPolicy: Never
      command: [sh, -c, "trap exit TERM; while sleep 1; do cat /config/color; done"]
      volumeMounts:
        - {name: config, mountPath: /config}
  volumes:
    - name: config
      persistentVolumeClaim: {claimName: raftfs-app}
