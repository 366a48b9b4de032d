# A web server behind a load balancer. It uses the BusyBox that each node has as its pause image, so it needs no registry.
apiVersion: apps/v1
kind: Deployment
metadata: {name: hello}
spec:
  selector: {matchLabels: {app: hello}}
  template:
    metadata: {labels: {app: hello}}
    spec:
      containers:
        - name: web
          image: 127.0.0.1:10270/pause:1
          command: [/busybox, sh, -c, 'echo "Hello from pod $HOSTNAME" >/www/index.html && exec /busybox httpd -f -p 8080 -h /www']
          volumeMounts: [{name: www, mountPath: /www}]
      securityContext: {fsGroup: 65535}
      volumes: [{name: www, persistentVolumeClaim: {claimName: hello}}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: hello}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: v1
kind: Service
metadata: {name: hello}
spec:
  type: LoadBalancer
  selector: {app: hello}
  ports: [{port: 80, targetPort: 8080}]
