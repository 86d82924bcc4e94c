# In the form that `nvidia-ctk cdi generate` writes. ROOT stands for a directory with stand-ins.
# As on real machines, the tool's numbers are not those of the device nodes.
---
cdiVersion: 0.5.0
kind: nvidia.com/gpu
devices:
    - name: "0"
      containerEdits:
        deviceNodes:
            - path: /dev/nvidia1
              major: 195
              minor: 1
              fileMode: 438
              permissions: rwm
            - path: /dev/dri/card1
    - name: "1"
      containerEdits:
        deviceNodes:
            - path: /dev/nvidia0
              major: 195
              minor: 0
              fileMode: 438
              permissions: rwm
            - path: /dev/dri/card2
    - name: GPU-aaaaaaaa-0000-4000-8000-000000000000
      containerEdits:
        deviceNodes:
            - path: /dev/nvidia1
              major: 195
              minor: 1
              fileMode: 438
              permissions: rwm
            - path: /dev/dri/card1
    - name: GPU-bbbbbbbb-0000-4000-8000-000000000000
      containerEdits:
        deviceNodes:
            - path: /dev/nvidia0
              major: 195
              minor: 0
              fileMode: 438
              permissions: rwm
            - path: /dev/dri/card2
    - name: all
      containerEdits:
        deviceNodes:
            - path: /dev/nvidia1
              major: 195
              minor: 1
              fileMode: 438
              permissions: rwm
            - path: /dev/dri/card1
            - path: /dev/nvidia0
              major: 195
              minor: 0
              fileMode: 438
              permissions: rwm
            - path: /dev/dri/card2
containerEdits:
    env:
        - NVIDIA_CTK_LIBCUDA_DIR=/usr/lib/nvidia
        - NVIDIA_VISIBLE_DEVICES=void
    deviceNodes:
        - path: /dev/nvidia-modeset
        - path: /dev/nvidia-uvm
        - path: /dev/nvidiactl
    hooks:
        - hookName: createContainer
          path: ROOT/nvidia-cdi-hook
          args:
            - nvidia-cdi-hook
            - create-symlinks
            - --link
            - libcuda.so.1::/usr/lib/nvidia/libcuda.so
          env:
            - NVIDIA_CTK_DEBUG=false
        - hookName: createContainer
          path: ROOT/nvidia-cdi-hook
          args:
            - nvidia-cdi-hook
            - update-ldcache
            - --folder
            - /usr/lib/nvidia
          env:
            - NVIDIA_CTK_DEBUG=false
    mounts:
        - hostPath: ROOT/nvidia-smi
          containerPath: /usr/bin/nvidia-smi
          options:
            - ro
            - nosuid
            - nodev
            - rbind
            - rprivate
        - hostPath: ROOT/libcuda.so.999.88.77
          containerPath: /usr/lib/nvidia/libcuda.so.999.88.77
          options:
            - ro
            - nosuid
            - nodev
            - rbind
            - rprivate
